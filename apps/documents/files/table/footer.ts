/** Finds figures below a table that are no rows of it, such as "Spend to date", "Budget" and "Remaining". */
import type { Column } from './column.ts';
import { isNear } from './totals.ts';

const footerRowsMax = 8;
const addendsMin = 3;

export interface Footer {
  /** Indexes of rows, ascending. */
  readonly rows: readonly number[];
  /**
   * The footer begins with the sum of the rows above, and lacks their first cell. Either sign alone may be
   * chance.
   */
  readonly isSure: boolean;
}

/**
 * Finds a table's footer. `totals` are the rows that are already known to be totals, and are not part of the
 * result.
 */
export function findFooter(columns: readonly Column[], totals: ReadonlySet<number>): Footer {
  const keys = columns.find(({ type }) => type !== 'empty')?.cells ?? [];
  const amounts = columns.flatMap(({ type, values }) => (type === 'number' && values ? [values] : []));
  const from = Math.max(addendsMin, keys.length - footerRowsMax);
  // A total in the last row covers everything above it.
  const last = totals.has(keys.length - 1) ? [] : keys.slice(from).map((_, at) => from + at);
  const blankAt = keys.findIndex((key, row) => key === '' && !totals.has(row));
  const lacksKeys = (first: number) =>
    last.every((row) => row < first || totals.has(row) || keys[row] === '');
  const sumAt = last.find((row) => amounts.some((values) => isSumAbove(values, row, totals)));
  const firstKeylessRow = blankAt >= from && lacksKeys(blankAt) ? blankAt : keys.length;
  const first = sumAt ?? firstKeylessRow;
  return {
    rows: last.filter((row) => row >= first && !totals.has(row) && amounts.some((values) => values[row])),
    isSure: sumAt !== undefined && blankAt >= sumAt && lacksKeys(sumAt),
  };
}

function isSumAbove(values: Float64Array, row: number, totals: ReadonlySet<number>): boolean {
  let sum = 0;
  let count = 0;
  for (let above = 0; above < row; above += 1) {
    if (!values[above] || totals.has(above)) continue;
    sum += values[above]!;
    count += 1;
  }
  // Small numbers add up by chance.
  return count >= addendsMin && Math.abs(sum) >= 100 && isNear(values[row]!, sum, count);
}
