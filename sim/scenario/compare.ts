/**
 * Compares two experiments with a paired t-test at each grid point. It corrects for multiple comparisons, and reports
 * effect size, interval and a verdict in words.
 */

import { studentQuantile, studentTails } from '../../analysis/distributions.ts';
import {
  cliffsDelta,
  differenceOf,
  hasWidth,
  hedgesG,
  type Interval,
  standardErrorOf,
  subtractRows,
} from '../../analysis/intervals.ts';
import { meanOf } from '../../analysis/statistics.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { ScalarValue } from './located.ts';
import { suggestKey } from './located.ts';
import type { FinishedRun } from './run-task.ts';
import {
  cellsOf,
  countCensored,
  figureOf,
  findOwnMetrics,
  groupByPoint,
  isKnown,
  observationsOf,
  type Unit,
  unitOf,
} from './samples.ts';
import { describePoint } from './summary.ts';
import type { Point } from './sweep.ts';

export interface Comparison {
  readonly metric: string;
  /** The grid point of the first experiment. `otherPoint` is that of the second, if it differs. */
  readonly point: Point;
  readonly otherPoint?: Point;
  /** For an interaction test: the change of factor level whose effect on the metric is compared. */
  readonly effectOf?: { readonly factor: string; readonly from: ScalarValue; readonly to: ScalarValue };
  /** What the pairs share. */
  readonly pairedBy: Unit;
  readonly pairCount: number;
  readonly leftMean: number;
  readonly rightMean: number;
  /** Mean of right minus left, over the pairs, with its 95 % interval by Student's t. */
  readonly difference: number;
  readonly interval: Interval;
  readonly hedgesG: number;
  readonly cliffsDelta: number;
  /** The statistic of the paired t-test, whose degrees of freedom are the number of pairs minus one. */
  readonly t: number;
  /** Replaces those degrees of freedom if the standard error includes both questions and seeds. */
  readonly twoWayDegrees?: number;
  readonly unadjustedP: number;
  /** The p-value, corrected for all comparisons made together (Holm 1979). */
  readonly p: number;
  /** The minimum detectable effect at 80 % power. */
  readonly couldSee: number;
  /** `p` is below 0.05, and there are enough pairs for a conclusion. */
  readonly isClear: boolean;
  readonly verdict: string;
}

const level = 0.05;
const power = 0.8;

/**
 * Minimum pairs for a clear verdict. With five, all differences share a sign by chance more often than {@link level} (2
 * in 32), so the verdict would depend on the noise being normal.
 */
export const pairsMin = 6;

type Pairs = readonly (readonly [FinishedRun, FinishedRun])[];

/**
 * Compares two experiments, pairing runs by grid point and seed. If they share no point, points are paired in order.
 * @throws AmpError AMP-1903 if no runs can be paired, or a metric is missing
 */
export function compareExperiments(
  left: readonly FinishedRun[],
  right: readonly FinishedRun[],
  metrics: readonly string[],
): readonly Comparison[] {
  const found = testContrasts(contrastRuns(left, right, metrics));
  if (found.length === 0) {
    throw new AmpError(
      'AMP-1903',
      'The experiments have no grid point at which they share two or more seeds.',
    );
  }
  return found;
}

/** @param factor the only parameter in which two paired grid points may differ */
export function contrastRuns(
  left: readonly FinishedRun[],
  right: readonly FinishedRun[],
  metrics: readonly string[],
  factor?: string,
): readonly Contrast[] {
  const unknown = metrics.find((metric) => !isKnown(left, metric) && !isKnown(right, metric));
  if (unknown !== undefined) {
    const known = new Set([...left, ...right].flatMap(({ result }) => Object.keys(result.metrics)));
    throw new AmpError(
      'AMP-1903',
      `The experiments have no metric ${unknown}. ${suggestKey(unknown, [...known])}`,
    );
  }
  const ownMetrics = findOwnMetrics([...left, ...right]);
  return metrics.flatMap((metric) => {
    const pairedBy = [left, right].some((runs) => unitOf(runs, metric) === 'seed') ? 'seed' : 'question';
    const observe = (runs: readonly FinishedRun[]) => observationsOf(runs, metric, pairedBy);
    return pairUp(observe(left), observe(right), factor).map((pairs): Contrast => {
      const questionOf = ({ result }: FinishedRun) => result.cases?.[0]?.question;
      if (pairs.some(([a, b]) => questionOf(a) !== questionOf(b))) {
        throw new AmpError('AMP-1903', 'The experiments did not ask the same questions in the same order.');
      }
      const read = (run: FinishedRun) => figureOf(run, metric, ownMetrics);
      const values = pairs.flatMap(([a, b]) => {
        const left = read(a);
        const right = read(b);
        return left === undefined || right === undefined ? [] : [[left, right] as const];
      });
      return {
        metric,
        point: pairs[0]![0].task.point,
        otherPoint: pairs[0]![1].task.point,
        values,
        cells: pairs.map(([a, b]) => subtractRows(cellsOf([b], metric), cellsOf([a], metric))),
        pairedBy,
        censoredCount: countCensored(pairs.flat(), metric),
      };
    });
  });
}

/** Tests the contrasts as one family. Contrasts with fewer than two pairs are skipped. */
export function testContrasts(contrasts: readonly Contrast[]): readonly Comparison[] {
  const tested = contrasts.filter(({ values }) => values.length >= 2);
  const found = tested.map((contrast) => test(contrast, tested.length));
  const corrected = correct(found.map(({ unadjustedP }) => unadjustedP));
  return found.map((comparison, i): Comparison => {
    const isClear = corrected[i]! < level && comparison.pairCount >= pairsMin;
    const judged = { ...comparison, p: corrected[i]!, isClear };
    const { censoredCount, pairedBy, cells } = tested[i]!;
    const luck =
      isClear && pairedBy === 'question' && (cells?.[0]?.length ?? 0) < pairsMin
        ? ` [with fewer than ${pairsMin} seeds, this may be early luck in what the mesh learned]`
        : '';
    const cut =
      censoredCount === 0
        ? ''
        : ` [${censoredCount} censored runs ended before the event, and count with their full duration]`;
    return {
      ...judged,
      verdict: `${comparison.effectOf ? 'Interaction: ' : ''}${describeVerdict(judged, found.length)}${cut}${luck}`,
    };
  });
}

function pairUp(
  left: readonly FinishedRun[],
  right: readonly FinishedRun[],
  factor?: string,
): readonly Pairs[] {
  const nameOf = ([run]: readonly FinishedRun[]) =>
    JSON.stringify(
      Object.entries(run!.task.point)
        .filter(([name]) => name !== factor)
        .sort(),
    );
  const others = groupByPoint(right);
  const byPoint = new Map(others.map((group) => [nameOf(group), group]));
  const groups = groupByPoint(left);
  const isShared = factor !== undefined || groups.some((group) => byPoint.has(nameOf(group)));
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

export interface Contrast extends Pick<Comparison, 'effectOf' | 'pairedBy'> {
  readonly censoredCount: number;
  readonly metric: string;
  readonly point: Point;
  readonly otherPoint: Point;
  /** The left and right value of each pair. */
  readonly values: readonly (readonly [number, number])[];
  /** The difference of each pair, split as by {@link cellsOf}. */
  readonly cells: readonly (readonly number[])[];
}

function test(
  { metric, point, otherPoint, values, cells, effectOf, pairedBy }: Contrast,
  testCount: number,
): Omit<Comparison, 'p' | 'isClear' | 'verdict'> {
  const leftValues = values.map(([left]) => left);
  const rightValues = values.map(([, right]) => right);
  const differences = values.map(differenceOf);
  const difference = meanOf(differences);
  const count = differences.length;
  const { error, degrees, isTwoWay } = standardErrorOf(differences, cells);
  const half = studentQuantile(1 - level / 2, degrees) * error;
  // Without variance there is no t-test. Yes/no results can all differ the same way by chance, so they get a sign test.
  const constantP = values
    .flat()
    .every((value) => value === 0 || value === 1 || (value === -1 && effectOf !== undefined))
    ? 2 ** (1 - count)
    : 0;
  const exactP = difference === 0 ? 1 : constantP;
  return {
    metric,
    point,
    ...(JSON.stringify(point) === JSON.stringify(otherPoint) ? {} : { otherPoint }),
    ...(effectOf === undefined ? {} : { effectOf }),
    pairedBy,
    pairCount: count,
    leftMean: meanOf(leftValues),
    rightMean: meanOf(rightValues),
    difference,
    interval: { low: difference - half, high: difference + half },
    hedgesG: hedgesG(leftValues, rightValues),
    cliffsDelta: cliffsDelta(leftValues, rightValues),
    t: difference === 0 ? 0 : difference / error,
    ...(isTwoWay && { twoWayDegrees: degrees }),
    unadjustedP: error > 0 ? studentTails(difference / error, degrees) : exactP,
    // The minimum detectable effect (Bloom 1995), at the significance level divided among all tests.
    couldSee: (studentQuantile(1 - level / testCount / 2, degrees) + studentQuantile(power, degrees)) * error,
  };
}

/** Applies the Holm correction for multiple comparisons. @see Holm 1979 */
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

/** Describes a comparison in words. The labels for Cliff's delta follow Romano et al. 2006. */
function describeVerdict(comparison: Omit<Comparison, 'verdict'>, testCount: number): string {
  const { metric, difference, interval, pairCount, effectOf } = comparison;
  if (effectOf !== undefined) return describeInteraction(comparison, effectOf, testCount);
  const { where, sides } = describeSides(comparison);
  const left = comparison.leftMean < 0 ? `(${show(comparison.leftMean)})` : show(comparison.leftMean);
  const found = `${sides}: ${show(comparison.rightMean)} − ${left} = ${show(difference)}, ${describeRange(comparison, testCount)}`;
  if (pairCount < pairsMin) {
    return `Cannot tell whether ${metric}${where} differs (${found}): ${pairCount} ${comparison.pairedBy}s are too few for the test. Below ${pairsMin}, even differences that all have the same sign may be chance, and the interval holds only for normally distributed noise. Run ${pairsMin} or more.`;
  }
  if (interval.low === 0 && interval.high === 0) {
    return `${metric}${where} is the same in all ${pairCount} pairs (${sides}).`;
  }
  const tested = `${found}, ${describeTest(comparison, testCount)}`;
  if (!comparison.isClear) {
    return `No clear difference in ${metric}${where} (${tested}); a ${describePower(comparison)}`;
  }
  const size = Math.abs(comparison.cliffsDelta);
  let word = 'large';
  if (size < 0.147) word = 'negligible';
  else if (size < 0.33) word = 'small';
  else if (size < 0.474) word = 'medium';
  const direction = difference > 0 ? 'higher' : 'lower';
  return `${metric} is ${direction} by ${show(Math.abs(difference))}${where} (${tested}); a ${word} effect.`;
}

/** States the factor's effect at both levels of the other factor, and then whether the two effects differ. */
function describeInteraction(
  comparison: Omit<Comparison, 'verdict'>,
  { factor, from, to }: NonNullable<Comparison['effectOf']>,
  testCount: number,
): string {
  const { metric, point, otherPoint = point, pairCount } = comparison;
  const change = (mean: number) =>
    mean === 0 ? 'does not change' : `${mean > 0 ? 'rises' : 'falls'} by ${show(Math.abs(mean))}`;
  const effects = `When ${factor} goes from ${from} to ${to}, ${metric} ${change(comparison.leftMean)} at ${describePoint(point)} and ${change(comparison.rightMean)} at ${describePoint(otherPoint)}.`;
  const found = `difference ${show(comparison.difference)}, ${describeRange(comparison, testCount)}`;
  if (pairCount < pairsMin) {
    return `${effects} ${pairCount} ${comparison.pairedBy}s are too few to tell whether these effects differ (${found}). Run ${pairsMin} or more.`;
  }
  const tested = `${found}, ${describeTest(comparison, testCount)}`;
  return comparison.isClear
    ? `${effects} So the effect of ${factor} depends on ${Object.keys(point)[0]} (${tested}).`
    : `${effects} These effects do not clearly differ (${tested}). A ${describePower(comparison)}`;
}

/** Describes the smallest detectable difference. The caller puts the article "a" or "A" before the text. */
function describePower({ couldSee, pairedBy }: Pick<Comparison, 'couldSee' | 'pairedBy'>): string {
  return couldSee > 0
    ? `difference of ${show(couldSee)} is detectable with 80 % power.`
    : `clear result needs more ${pairedBy}s.`;
}

function describeRange(
  { interval, pairCount }: Pick<Comparison, 'interval' | 'pairCount'>,
  testCount: number,
): string {
  if (!hasWidth(interval)) return `the same in all ${pairCount} pairs, so there is no interval`;
  return `${testCount > 1 ? 'unadjusted ' : ''}95 % interval ${show(interval.low)} to ${show(interval.high)}`;
}

function describeTest(comparison: Omit<Comparison, 'verdict'>, testCount: number): string {
  const adjusted = testCount > 1 ? `, Holm-adjusted for ${testCount} tests ${showP(comparison.p)}` : '';
  if (!Number.isFinite(comparison.t) && comparison.unadjustedP > 0) {
    return `sign test, ${showP(comparison.unadjustedP)}${adjusted}`;
  }
  const paired = comparison.pairedBy === 'question' ? 'paired by question, ' : '';
  const test =
    comparison.twoWayDegrees === undefined
      ? `${paired}t(${comparison.pairCount - 1})`
      : `over questions and seeds, t(${show(comparison.twoWayDegrees)})`;
  return `${test} = ${show(comparison.t)}, ${showP(comparison.unadjustedP)}${adjusted}`;
}

/** Describes the parameters that two grid points share, and those in which they differ. */
function describeSides({ point, otherPoint = point }: Pick<Comparison, 'point' | 'otherPoint'>) {
  const name = (of: Point, isShared: boolean) => {
    const isEqual = (key: string) => point[key] === otherPoint[key];
    const part = Object.entries(of).filter(([key]) => isEqual(key) === isShared);
    return part.length === 0 ? '' : describePoint(Object.fromEntries(part));
  };
  const shared = name(point, true);
  return {
    where: shared && ` at ${shared}`,
    sides: `${name(otherPoint, false) || 'second'} minus ${name(point, false) || 'first'}`,
  };
}

export function showP(p: number): string {
  return p < 0.0001 ? 'p < 0.0001' : `p = ${Number(p.toPrecision(2))}`;
}

function show(value: number): string {
  return String(Number(value.toPrecision(4)));
}
