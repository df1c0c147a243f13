/**
 * Two experiments side by side: at each point of the grid a paired t-test over the seeds, all of them corrected for how
 * many there are, with effect size, interval and a verdict in words.
 */
import { AmpError } from '../../protocol/errors.ts';
import type { FinishedRun } from './run-task.ts';
import {
  cliffsDelta,
  deviationOf,
  hedgesG,
  type Interval,
  meanOf,
  studentQuantile,
  studentTails,
} from './statistics.ts';
import { countCensored, describePoint, figureOf, findMeasured, groupByPoint, isKnown } from './summary.ts';
import type { Point } from './sweep.ts';

export interface Comparison {
  readonly metric: string;
  /** On the left, and on the right where that is another one. */
  readonly point: Point;
  readonly otherPoint?: Point;
  readonly pairCount: number;
  readonly leftMean: number;
  readonly rightMean: number;
  /** Mean of right minus left, over the pairs, with its 95 % interval by Student's t. */
  readonly difference: number;
  readonly interval: Interval;
  readonly hedgesG: number;
  readonly cliffsDelta: number;
  /** Of the paired t-test, corrected for all comparisons that were made together (Holm 1979). */
  readonly p: number;
  /** The least true difference that would have been found in four of five such comparisons. */
  readonly couldSee: number;
  /** `p` is below 0.05, and there are pairs enough to say so. */
  readonly isClear: boolean;
  readonly verdict: string;
}

const level = 0.05;
const power = 0.8;

/**
 * With fewer pairs than this even a difference of one sign in all of them is chance more often than {@link level}
 * allows (2 of 2^5 cases), so that the verdict would rest on the noise being normal.
 */
const pairsMin = 6;

type Pairs = readonly (readonly [FinishedRun, FinishedRun])[];

/**
 * Pair the runs by point and by seed: points that both have, or, where they share none, in their order; then the
 * points are what is compared.
 * @throws AmpError AMP-1903 when nothing pairs up, or a metric is not there
 */
export function compareExperiments(
  left: readonly FinishedRun[],
  right: readonly FinishedRun[],
  metrics: readonly string[],
): readonly Comparison[] {
  const unknown = metrics.find((metric) => !isKnown(left, metric) && !isKnown(right, metric));
  if (unknown !== undefined) throw new AmpError('AMP-1903', `The experiments have no metric ${unknown}.`);
  const groups = pairUp(left, right);
  const measured = findMeasured([...left, ...right]);
  const valued = metrics.flatMap((metric) =>
    groups.map((pairs): Valued => {
      const read = (run: FinishedRun) => figureOf(run, metric, measured);
      const values = pairs.flatMap(([a, b]) => {
        const [left, right] = [read(a), read(b)];
        return left === undefined || right === undefined ? [] : [[left, right] as const];
      });
      return {
        metric,
        point: pairs[0]![0].task.point,
        otherPoint: pairs[0]![1].task.point,
        values,
        censoredCount: countCensored(pairs.flat(), metric),
      };
    }),
  );
  const tested = valued.filter(({ values }) => values.length >= 2);
  const found = tested.map((one) => test(one, tested.length));
  if (found.length === 0)
    throw new AmpError('AMP-1903', 'The experiments share fewer than two seeds at any point.');
  const corrected = correct(found.map(({ p }) => p));
  return found.map((one, i): Comparison => {
    const isClear = corrected[i]! < level && one.pairCount >= pairsMin;
    const judged = { ...one, p: corrected[i]!, isClear };
    const { censoredCount } = tested[i]!;
    const cut = censoredCount === 0 ? '' : ` [${censoredCount} censored runs count with their length]`;
    return { ...judged, verdict: describeVerdict(judged, groups.length > 1) + cut };
  });
}

function pairUp(left: readonly FinishedRun[], right: readonly FinishedRun[]): readonly Pairs[] {
  const others = groupByPoint(right);
  const byPoint = new Map(others.map((group) => [nameOf(group), group]));
  const groups = groupByPoint(left);
  const isShared = groups.some((group) => byPoint.has(nameOf(group)));
  return groups
    .map((group, i): Pairs => {
      const other = isShared ? byPoint.get(nameOf(group)) : others[i];
      const bySeed = new Map(other?.map((run) => [run.task.seed, run]));
      return group.flatMap((run) => {
        const partner = bySeed.get(run.task.seed);
        return partner === undefined ? [] : [[run, partner] as const];
      });
    })
    .filter((pairs) => pairs.length >= 2);
}

function nameOf(group: readonly FinishedRun[]): string {
  return JSON.stringify(Object.entries(group[0]!.task.point).sort());
}

interface Valued {
  readonly censoredCount: number;
  readonly metric: string;
  readonly point: Point;
  readonly otherPoint: Point;
  /** By seed, of the left and the right. */
  readonly values: readonly (readonly [number, number])[];
}

function test(
  { metric, point, otherPoint, values }: Valued,
  testCount: number,
): Omit<Comparison, 'isClear' | 'verdict'> {
  const leftValues = values.map(([left]) => left);
  const rightValues = values.map(([, right]) => right);
  const differences = rightValues.map((value, i) => value - leftValues[i]!);
  const difference = meanOf(differences);
  const count = differences.length;
  const error = deviationOf(differences) / Math.sqrt(count);
  const half = studentQuantile(1 - level / 2, count - 1) * error;
  return {
    metric,
    point,
    ...(JSON.stringify(point) === JSON.stringify(otherPoint) ? {} : { otherPoint }),
    pairCount: count,
    leftMean: meanOf(leftValues),
    rightMean: meanOf(rightValues),
    difference,
    interval: { low: difference - half, high: difference + half },
    hedgesG: hedgesG(leftValues, rightValues),
    cliffsDelta: cliffsDelta(leftValues, rightValues),
    p: error > 0 ? studentTails(difference / error, count - 1) : difference === 0 ? 1 : 0,
    // Bloom 1995, "Minimum Detectable Effects", at the level that is left when all tests share one.
    couldSee:
      (studentQuantile(1 - level / testCount / 2, count - 1) + studentQuantile(power, count - 1)) * error,
  };
}

/** Step by step from the smallest on, each at the level that the others leave. @see Holm 1979 */
function correct(ps: readonly number[]): readonly number[] {
  const corrected = [...ps];
  let largest = 0;
  const order = ps.map((_, i) => i).sort((a, b) => ps[a]! - ps[b]! || a - b);
  order.forEach((at, rank) => {
    largest = Math.max(largest, Math.min(1, ps[at]! * (ps.length - rank)));
    corrected[at] = largest;
  });
  return corrected;
}

/** Words for Cliff's delta: Romano et al. 2006. */
function describeVerdict(one: Omit<Comparison, 'verdict'>, namesPoint: boolean): string {
  const { metric, difference, interval, pairCount } = one;
  const where = namesPoint ? ` at ${describePoint(one.point)}` : '';
  const range = `95 % interval ${show(interval.low)} to ${show(interval.high)}`;
  if (pairCount < pairsMin)
    return `Cannot tell whether ${metric}${where} differs (${show(difference)}, ${range}): ${pairCount} seeds are too few, run ${pairsMin} or more.`;
  if (interval.low === 0 && interval.high === 0)
    return `${metric}${where} is the same in all ${pairCount} pairs.`;
  const p = one.p < 0.0001 ? 'p < 0.0001' : `p = ${Number(one.p.toPrecision(2))}`;
  if (!one.isClear)
    return `No clear difference in ${metric}${where} (${show(difference)}, ${range}, ${p}); one of ${show(one.couldSee)} would have shown in four of five cases.`;
  const size = Math.abs(one.cliffsDelta);
  const word = size < 0.147 ? 'negligible' : size < 0.33 ? 'small' : size < 0.474 ? 'medium' : 'large';
  const direction = difference > 0 ? 'higher' : 'lower';
  return `${metric} is ${direction} by ${show(Math.abs(difference))}${where} (${range}, ${p}); a ${word} effect.`;
}

function show(value: number): string {
  return String(Number(value.toPrecision(4)));
}
