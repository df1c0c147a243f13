/** Means with 95 % confidence intervals, effect sizes and paired comparisons. */
import { min } from 'd3-array';
import { normalQuantile, studentQuantile } from './distributions.ts';
import { deviationOf, fitLine, meanOf, quantileOf } from './statistics.ts';

export interface Interval {
  readonly low: number;
  readonly high: number;
}

export interface Described {
  readonly count: number;
  readonly mean: number;
  /** Sample standard deviation (n − 1); 0 for one value. */
  readonly deviation: number;
  readonly median: number;
  readonly min: number;
  readonly max: number;
  /** The 95 % interval: Wilson's for binary values, otherwise Student's. It has no width for a single value. */
  readonly interval: Interval;
}

/** @param isBinary all values are 0 or 1 */
export function describe(values: readonly number[], isBinary = false): Described {
  const count = values.length;
  const sorted = [...values].sort((a, b) => a - b);
  const mean = meanOf(values);
  const deviation = count < 2 ? 0 : deviationOf(values);
  return {
    count,
    mean,
    deviation,
    median: quantileOf(sorted, 0.5),
    min: sorted[0]!,
    max: sorted[count - 1]!,
    interval: isBinary && count > 1 ? wilsonInterval(mean, count) : studentInterval(count, mean, deviation),
  };
}

function studentInterval(count: number, mean: number, deviation: number): Interval {
  const half = count < 2 ? 0 : (studentQuantile(0.975, count - 1) * deviation) / Math.sqrt(count);
  return { low: mean - half, high: mean + half };
}

export interface StandardError {
  readonly error: number;
  /** The degrees of freedom for Student's t. */
  readonly degrees: number;
  /** The error includes the variation between the columns. */
  readonly isTwoWay: boolean;
}

/**
 * The standard error of the mean of two or more values. If each value is the mean of a row of `cells`, rows and columns
 * are crossed random factors. The variance is then V(rows) + V(columns) − V(residual), as in a two-way random-effects
 * ANOVA, but at least the larger of the first two. Columns that some rows lack are ignored.
 * @see Satterthwaite 1946 for the degrees of freedom
 */
export function standardErrorOf(
  values: readonly number[],
  cells: readonly (readonly number[])[] = [],
): StandardError {
  const rowCount = values.length;
  const byRow = { error: deviationOf(values) / Math.sqrt(rowCount), degrees: rowCount - 1 };
  const columnMeans = meanOfRows(cells);
  const columnCount = columnMeans.length;
  if (rowCount < 2 || columnCount < 2) return { ...byRow, isTwoWay: false };
  const byColumn = { error: deviationOf(columnMeans) / Math.sqrt(columnCount), degrees: columnCount - 1 };
  const residual =
    meanOf(cells.map((row) => deviationOf(subtractRows(row, columnMeans)) ** 2)) /
    byRow.degrees /
    columnCount;
  const larger = byColumn.error > byRow.error ? byColumn : byRow;
  const variance = byRow.error ** 2 + byColumn.error ** 2 - residual;
  if (variance <= larger.error ** 2) return { ...larger, isTwoWay: true };
  const spread =
    byRow.error ** 4 / byRow.degrees +
    byColumn.error ** 4 / byColumn.degrees +
    residual ** 2 / (byRow.degrees * byColumn.degrees);
  return { error: Math.sqrt(variance), degrees: Math.max(1, variance ** 2 / spread), isTwoWay: true };
}

/** The mean of each column that all rows have. */
export function meanOfRows(rows: readonly (readonly number[])[]): readonly number[] {
  const length = min(rows, (row) => row.length) ?? 0;
  return Array.from({ length }, (_, at) => meanOf(rows.map((row) => row[at]!)));
}

/** `row` minus `other`, in each column that both have. */
export function subtractRows(row: readonly number[], other: readonly number[]): readonly number[] {
  return row.slice(0, other.length).map((value, at) => differenceOf([other[at]!, value]));
}

/** The 95 % interval of a proportion (Wilson 1927). It stays within 0 and 1 and always has a width. */
export function wilsonInterval(share: number, count: number): Interval {
  const z = normalQuantile(0.975);
  const middle = (share + (z * z) / (2 * count)) / (1 + (z * z) / count);
  const shrunkZ = z / (1 + (z * z) / count);
  const adjustedVariance = (share * (1 - share)) / count + (z * z) / (4 * count * count);
  const half = shrunkZ * Math.sqrt(adjustedVariance);
  return { low: share === 0 ? 0 : middle - half, high: share === 1 ? 1 : middle + half };
}

/** Whether an interval is wider than rounding errors. A sample without spread gives none that is worth reporting. */
export function hasWidth({ low, high }: Interval): boolean {
  return high - low > 1e-12 * Math.abs(high);
}

/** Hedges' g of two samples: Cohen's d with the small-sample correction (Hedges 1981). */
export function hedgesG(left: readonly number[], right: readonly number[]): number {
  const degrees = left.length + right.length - 2;
  const pooled = Math.sqrt(
    ((left.length - 1) * deviationOf(left) ** 2 + (right.length - 1) * deviationOf(right) ** 2) / degrees,
  );
  // A sample with a single value has the deviation NaN, which counts as no spread.
  const hasSpread = pooled > 0;
  if (!hasSpread) return meanOf(left) === meanOf(right) ? 0 : Number.POSITIVE_INFINITY;
  return ((meanOf(right) - meanOf(left)) / pooled) * (1 - 3 / (4 * degrees - 1));
}

/** Share of pairs in which the right value is larger, less the share in which it is smaller (Cliff 1993). */
export function cliffsDelta(left: readonly number[], right: readonly number[]): number {
  let balance = 0;
  for (const a of left) for (const b of right) balance += Math.sign(b - a);
  return balance / (left.length * right.length);
}

export interface SampleComparison {
  /** The mean of the left sample. */
  readonly mean: number;
  /** Right minus left, with its 95 % interval. */
  readonly difference: number;
  readonly interval: Interval;
  /** The interval excludes 0. */
  readonly isClear: boolean;
  readonly pairCount: number;
  /** Pairs whose two values are the same. */
  readonly equalCount: number;
}

/** Right minus left. Sums of the same numbers in another order differ in their last bits, which is no difference. */
export function differenceOf([left, right]: readonly [number, number]): number {
  return Math.abs(right - left) <= 1e-12 * Math.abs(left) ? 0 : right - left;
}

/** The mean of right minus left, with Student's interval. With one pair the interval is unbounded. */
export function comparePairs(pairs: readonly (readonly [number, number])[]): SampleComparison {
  const differences = pairs.map(differenceOf);
  const { mean: difference, interval: found } = describe(differences);
  const interval =
    pairs.length < 2 ? { low: Number.NEGATIVE_INFINITY, high: Number.POSITIVE_INFINITY } : found;
  return {
    mean: meanOf(pairs.map(([left]) => left)),
    difference,
    interval,
    isClear: interval.low > 0 || interval.high < 0,
    pairCount: pairs.length,
    equalCount: differences.filter((difference) => difference === 0).length,
  };
}

/** Fits y = factor × x ** exponent by least squares on the logarithms. It needs three positive points with two distinct x. */
export function fitPowerLaw(points: readonly { readonly x: number; readonly y: number }[]) {
  const xs = points.map(({ x }) => Math.log(x));
  const ys = points.map(({ y }) => Math.log(y));
  if (points.length < 3 || new Set(xs).size < 2) return undefined;
  const { slope, intercept } = fitLine(xs, ys);
  const degrees = points.length - 2;
  const error = deviationOf(ys.map((y, at) => y - slope * xs[at]!)) / deviationOf(xs) / Math.sqrt(degrees);
  const half = studentQuantile(0.975, degrees) * error;
  return {
    exponent: slope,
    factor: Math.exp(intercept),
    interval: { low: slope - half, high: slope + half },
  };
}
