/** Pivot tables and reports name a group only in its first row, so a filter on that column would miss the other rows. */
import type { Column } from './column.ts';
import type { Rows } from './rows.ts';

/**
 * Repeats the labels of the first column if subtotals show where each group ends. Otherwise an empty cell may be a missing
 * value, and only a warning is returned.
 */
export function fillBlockLabels(
  rows: Rows,
  totals: readonly number[],
  columns: readonly Column[],
): { readonly rows: Rows; readonly warning?: string } {
  const at = columns.findIndex(({ type }) => type !== 'empty');
  const labels = rows.records.map((record) => record[at]?.trim() ?? '');
  const emptyCount = labels.filter((label) => label === '').length;
  if (!labels[0] || emptyCount < Math.max(2, labels.length / 3)) return { rows };
  const { name } = columns[at]!;
  let passed = 0;
  const startsGroup = rows.numbers.map((number, row) => {
    const before = passed;
    while (totals[passed]! < number) passed += 1;
    return row === 0 || passed > before;
  });
  const fitsGroups = (label: string, row: number) => (startsGroup[row] ? label !== '' : label === '');
  if (passed === 0 || !labels.every(fitsGroups)) {
    return {
      rows,
      warning: `“${name}” is empty in ${emptyCount} of ${labels.length} rows. If its values also apply to the rows below them, a filter or grouping by it misses those rows.`,
    };
  }
  let label = '';
  const records = rows.records.map((record, row) => {
    label = labels[row] || label;
    return Object.assign([...record], { [at]: label });
  });
  return {
    rows: { ...rows, records },
    warning: `Each “${name}” was repeated in the empty cells down to its subtotal.`,
  };
}
