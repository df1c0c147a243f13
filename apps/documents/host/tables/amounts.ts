/** A table's number columns, as the search for totals sees them. */
import type { Column } from '../../files/table/column.ts';

export interface Amounts {
  /** An empty cell is 0. A column of only negative amounts, such as expenses, loses its sign. */
  readonly values: Float64Array;
  /** The unit of the last written digit. */
  readonly unit: number;
}

/** This limit bounds the time. */
export const amountsMax = 24;

/** Columns with the same values would make one coincidence count several times. */
export function listAmounts(
  columns: readonly Column[],
  rowCount: number,
  countMax = amountsMax,
): readonly Amounts[] {
  const numbers = columns.flatMap(({ type, values, distinctCount }) =>
    type === 'number' && values !== null && distinctCount > 2 ? [values] : [],
  );
  const cut = spreadOver(numbers, countMax).map((values) => {
    const sign = values.some((value) => value > 0) ? 1 : -1;
    return values.slice(0, rowCount).map((value) => sign * value || 0);
  });
  return [...new Map(cut.map((values) => [values.join(), values])).values()].map((values) => {
    const fits = (unit: number) =>
      values.every((value) => Math.abs(value - unit * Math.round(value / unit)) <= 1e-12 * Math.abs(value));
    return { values, unit: [1e3, 100, 10, 1, 0.1, 0.01, 1e-3].find(fits) ?? 1e-4 };
  });
}

/** A sum is at least twice its smallest part. Adding up years or latitudes would only count rows. */
export function mayHoldSum({ values }: Amounts): boolean {
  const sizes = values
    .filter((value) => value !== 0)
    .map(Math.abs)
    .sort();
  return sizes.at(-1)! >= 2 * sizes[0]!;
}

/** At most `count` items, evenly spaced. */
export function spreadOver<Item>(items: readonly Item[], count: number): readonly Item[] {
  if (items.length <= count) return items;
  return Array.from({ length: count }, (_, at) => items[Math.floor((at * items.length) / count)]!);
}

export function greatestDivisor(a: number, b: number): number {
  return b === 0 || a === 1 ? a : greatestDivisor(b, a % b);
}
