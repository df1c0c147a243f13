/** Finds the bar chart that a question requests in the table's own words, such as "units per shop". */
import type { Column } from '../../../../apps/documents/files/table/column.ts';
import type { Table } from '../../../../apps/documents/files/table/table.ts';
import { numberColumns } from '../table-work.ts';
import { stemOf, wordsOf } from '../text/tokens.ts';
import { measureOf } from '../trends.ts';

export interface AskedBars {
  readonly category: string;
  readonly column: string;
  readonly measure: 'total' | 'mean';
  /** The longest first. */
  readonly bars: readonly { readonly label: string; readonly value: number }[];
}

/** The maximum number of bars in a chart. */
const barsMax = 16;

export function barsAskedFor(table: Table, intent: string): AskedBars | undefined {
  const asked = new Set(wordsOf(intent).map(stemOf));
  const isNamed = ({ name }: Column): boolean => {
    const words = wordsOf(name);
    return words.length > 0 && words.every((word) => asked.has(stemOf(word)));
  };
  const category = table.columns.find(
    (column) => ['category', 'boolean', 'text'].includes(column.type) && isNamed(column),
  );
  const column = numberColumns(table).find(isNamed);
  if (category === undefined || column === undefined || category.distinctCount > barsMax) return undefined;
  const groups = new Map<string, { sum: number; count: number }>();
  column.values.forEach((value, row) => {
    const label = category.cells[row]!.trim();
    if (Number.isNaN(value) || label === '') return;
    const { sum, count } = groups.get(label) ?? { sum: 0, count: 0 };
    groups.set(label, { sum: sum + value, count: count + 1 });
  });
  const measure = /\b(?:average|mean)\b/i.test(intent) ? 'mean' : measureOf(column.name);
  const bars = [...groups].map(([label, { sum, count }]) => ({
    label,
    value: measure === 'total' ? sum : sum / count,
  }));
  return {
    category: category.name,
    column: column.name,
    measure,
    bars: bars.sort((a, b) => b.value - a.value),
  };
}
