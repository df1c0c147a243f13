/** Descriptive statistics, correlation, regression and rank tests. Unless stated otherwise, inputs contain no NaN. */
import { Adder, deviation, quantileSorted } from 'd3-array';
import { chiSquaredTail, normalTail } from './distributions.ts';

export type Numbers = readonly number[] | Float64Array;

/** The correctly rounded sum, even when large terms cancel. */
export function sum(values: Numbers): number {
  const total = new Adder();
  for (const value of values) total.add(value);
  return total.valueOf();
}

/** NaN for an empty list. */
export function meanOf(values: Numbers): number {
  return sum(values) / values.length;
}

/** Sample standard deviation (n − 1), or NaN for fewer than two values. Centring preserves a tiny spread. */
export function deviationOf(values: Numbers): number {
  const centre = meanOf(values);
  return deviation(values, (value) => value - centre) ?? Number.NaN;
}

/** A quantile of sorted values, by linear interpolation (Hyndman and Fan 1996, type 7). */
export function quantileOf(sorted: Numbers, share: number): number {
  return quantileSorted(sorted as number[], share) ?? Number.NaN;
}

export function medianOf(values: Numbers): number {
  return quantileOf(sortedOf(values), 0.5);
}

/** Values without NaN, ascending. */
export function sortedOf(values: Numbers): Float64Array {
  return Float64Array.from(values)
    .filter((value) => !Number.isNaN(value))
    .sort();
}

/** Median absolute deviation from the median, unscaled. */
export function medianDeviation(sorted: Numbers): number {
  const centre = quantileOf(sorted, 0.5);
  return quantileOf(Float64Array.from(sorted, (value) => Math.abs(value - centre)).sort(), 0.5);
}

/** Adjusted Fisher–Pearson skewness; NaN below three values or without spread. */
export function skewness(values: Numbers): number {
  const count = values.length;
  const spread = deviationOf(values);
  const hasSpread = spread > 0;
  if (count < 3 || !hasSpread) return Number.NaN;
  const centre = meanOf(values);
  const cubes = Float64Array.from(values, (value) => ((value - centre) / spread) ** 3);
  return (count / ((count - 1) * (count - 2))) * sum(cubes);
}

/** Pearson's correlation; NaN when one side has no spread. */
export function correlation(left: Numbers, right: Numbers): number {
  const scale = deviationOf(right) / deviationOf(left);
  return scale > 0 && Number.isFinite(scale)
    ? Math.max(-1, Math.min(1, fitLine(left, right).slope / scale))
    : Number.NaN;
}

/** The least-squares line. Its slope is 0 if all x are equal. */
export function fitLine(xs: Numbers, ys: Numbers): { slope: number; intercept: number } {
  const xMean = meanOf(xs);
  const yMean = meanOf(ys);
  let both = 0;
  let squares = 0;
  for (let at = 0; at < xs.length; at += 1) {
    both += (xs[at]! - xMean) * (ys[at]! - yMean);
    squares += (xs[at]! - xMean) ** 2;
  }
  const slope = squares > 0 ? both / squares : 0;
  return { slope, intercept: yMean - slope * xMean };
}

/** Ranks from 1, ties sharing their middle rank. */
export function ranks(values: Numbers): Float64Array {
  const order = Uint32Array.from(values, (_, index) => index).sort((a, b) => values[a]! - values[b]!);
  const result = new Float64Array(values.length);
  for (let from = 0; from < order.length;) {
    let to = from + 1;
    while (to < order.length && values[order[to]!] === values[order[from]!]) to += 1;
    for (let at = from; at < to; at += 1) result[order[at]!] = (from + to + 1) / 2;
    from = to;
  }
  return result;
}

/** Spearman's rank correlation. */
export function rankCorrelation(left: Numbers, right: Numbers): number {
  return correlation(ranks(left), ranks(right));
}

/** Two-sided p of a correlation by Fisher's z; 1 below four pairs. @see Fisher 1921 */
export function correlationP(r: number, count: number): number {
  if (count < 4 || Number.isNaN(r)) return 1;
  if (Math.abs(r) >= 1) return 0;
  return 2 * normalTail(Math.abs(Math.atanh(r)) * Math.sqrt(count - 3));
}

/** Median of all pairwise slopes, and the matching intercept: a trend line that outliers do not bend. @see Sen 1968 */
export function robustLine(xs: Numbers, ys: Numbers): { slope: number; intercept: number } {
  const slopes: number[] = [];
  for (let i = 0; i < xs.length; i += 1) {
    for (let j = i + 1; j < xs.length; j += 1) {
      if (xs[i] !== xs[j]) slopes.push((ys[j]! - ys[i]!) / (xs[j]! - xs[i]!));
    }
  }
  const slope = slopes.length === 0 ? 0 : quantileOf(sortedOf(slopes), 0.5);
  const rests = Float64Array.from(ys, (y, at) => y - slope * xs[at]!).sort();
  return { slope, intercept: quantileOf(rests, 0.5) };
}

/** Two-sided p of "no monotone trend", ties corrected; 1 below four values. @see Mann 1945, Kendall 1975 */
export function trendP(ys: Numbers): number {
  const count = ys.length;
  if (count < 4) return 1;
  let score = 0;
  for (let i = 0; i < count; i += 1) {
    for (let j = i + 1; j < count; j += 1) score += Math.sign(ys[j]! - ys[i]!);
  }
  const tied = tieSizes(ys).reduce((total, size) => total + size * (size - 1) * (2 * size + 5), 0);
  const variance = (count * (count - 1) * (2 * count + 5) - tied) / 18;
  if (variance <= 0 || score === 0) return 1;
  return Math.min(1, 2 * normalTail((Math.abs(score) - 1) / Math.sqrt(variance)));
}

/** How groups differ: share of the spread they explain (η²), and p of the Kruskal–Wallis test. */
export function groupDifference(groups: readonly Numbers[]): { etaSquared: number; p: number } {
  const all = Float64Array.from(groups.flatMap((group) => Array.from(group)));
  const centre = meanOf(all);
  const total = sum(all.map((value) => (value - centre) ** 2));
  const between = groups.reduce((share, group) => share + group.length * (meanOf(group) - centre) ** 2, 0);
  return { etaSquared: total > 0 ? between / total : 0, p: rankTestP(groups, all) };
}

/** @see Kruskal and Wallis 1952 */
function rankTestP(groups: readonly Numbers[], all: Float64Array): number {
  const count = all.length;
  if (groups.length < 2 || count < 5) return 1;
  const allRanks = ranks(all);
  let at = 0;
  let squares = 0;
  for (const group of groups) {
    squares += sum(allRanks.subarray(at, at + group.length)) ** 2 / group.length;
    at += group.length;
  }
  const ties = tieSizes(all).reduce((lost, size) => lost + size ** 3 - size, 0);
  const correction = 1 - ties / (count ** 3 - count);
  if (correction <= 0) return 1;
  const h = ((12 / (count * (count + 1))) * squares - 3 * (count + 1)) / correction;
  return chiSquaredTail(h, groups.length - 1);
}

function tieSizes(values: Numbers): number[] {
  const sorted = Float64Array.from(values).sort();
  const sizes: number[] = [];
  for (let from = 0; from < sorted.length;) {
    let to = from + 1;
    while (to < sorted.length && sorted[to] === sorted[from]) to += 1;
    if (to - from > 1) sizes.push(to - from);
    from = to;
  }
  return sizes;
}
