/** Reads a metric's sample from finished runs, infers its type, and chooses the confidence interval for it. */
import { studentQuantile } from '../../analysis/distributions.ts';
import { type Described, describe, meanOfRows, standardErrorOf } from '../../analysis/intervals.ts';
import { meanOf } from '../../analysis/statistics.ts';
import { readAliased } from './deprecated-names.ts';
import type { AgentFigure } from './model.ts';
import type { FinishedRun } from './run-task.ts';
import type { MetricType, ScenarioAbout } from './scenario-file.ts';

/** What one value of a sample stands for. */
export type Unit = 'seed' | 'question';

export interface DescribedFigure extends Described {
  /** The method of the interval. With `none`, there is a single value and no interval. */
  readonly method: 'student' | 'wilson' | 'none';
  /** Set if the values are questions instead of runs. */
  readonly unit?: 'question';
  /** Set if the interval includes the variation between both questions and seeds. */
  readonly isTwoWay?: true;
  /** The number of runs whose value is only a lower bound, if there are any. */
  readonly censored?: number;
}

/**
 * Chooses whether a metric of each question is listed and paired by question or by seed: whichever varies more. Intervals
 * and tests include both sources of variation, through {@link cellsOf}. Pass all runs that are compared with each other.
 */
export function unitOf(runs: readonly FinishedRun[], metric: string): Unit {
  if (runs[0]?.result.cases?.[0]?.metrics[metric] === undefined) return 'seed';
  const sumSquaredErrors = (unit: Unit) =>
    groupByPoint(observationsOf(runs, metric, unit)).reduce((sum, group) => {
      const { deviation, count } = describe(group.map(({ result }) => result.metrics[metric]!));
      return count < 2 ? sum : sum + deviation ** 2 / count;
    }, 0);
  return sumSquaredErrors('seed') > sumSquaredErrors('question') ? 'seed' : 'question';
}

/**
 * Returns the observations of a metric: the runs, or the questions averaged over the seeds. A question has the form of a
 * run whose seed is the number of the question, and whose cases are its answers under each seed.
 */
export function observationsOf(
  runs: readonly FinishedRun[],
  metric: string,
  unit = unitOf(runs, metric),
): readonly FinishedRun[] {
  if (unit === 'seed') return runs;
  return groupByPoint(runs).flatMap((group) =>
    group[0]!.result.cases!.map((_, at) => {
      const cases = group.map(({ result }) => result.cases![at]!);
      const value = meanOf(cases.map(({ metrics }) => metrics[metric]!));
      const result = { metrics: { [metric]: value }, cases, digest: '', eventCount: 0 };
      return { task: { ...group[0]!.task, seed: at + 1 }, result };
    }),
  );
}

/**
 * Splits the mean of some observations by the other factor: seeds by question, and questions by seed. The result is empty
 * for a metric of the whole run.
 */
export function cellsOf(observations: readonly FinishedRun[], metric: string): readonly number[] {
  return meanOfRows(
    observations.map(({ result }) => result.cases?.flatMap(({ metrics }) => metrics[metric] ?? []) ?? []),
  );
}

/** Returns a function that gives a metric's values in a subset of the runs. */
export function sampleReader(runs: readonly FinishedRun[], metric: string, unit = unitOf(runs, metric)) {
  const ownMetrics = findOwnMetrics(runs);
  return (some: readonly FinishedRun[]): readonly number[] =>
    observationsOf(some, metric, unit).flatMap((run) => figureOf(run, metric, ownMetrics) ?? []);
}

/**
 * A declared type counts first, then the description of a built-in metric. A user's metric that is 0 or 1 in every
 * observation is binary, unless it is a count that stays 0. A measurement that never leaves the range from 0 to 1 is a share.
 */
export function typeOf(about: ScenarioAbout, runs: readonly FinishedRun[], metric: string): MetricType {
  const meaning = about.meanings[metric] ?? '';
  const values = sampleReader(runs, metric)(runs);
  const isZeroOrOne = values.every((value) => value === 0 || value === 1);
  const isOwn =
    ['accuracy', 'answeredShare'].includes(metric) ||
    runs.some(({ result }) => result.agentFigures?.[metric] !== undefined);
  const measurements = runs.flatMap(({ result }) => result.agentFigures?.[metric] ?? []);
  const isBounded = ({ kind, values }: AgentFigure) =>
    kind === 'measure' && values.every((value) => value === null || (value >= 0 && value <= 1));
  const isShare =
    /^share |, 0 to 1$/.test(meaning) || (measurements.length > 0 && measurements.every(isBounded));
  const isIdleCount =
    measurements.some(({ kind }) => kind === 'count') && values.every((value) => value === 0);
  const isKind = runs.some(({ task }) => Object.hasOwn(Object(task.settings.kinds), metric));
  let inferred: 'number' | 'binary' | 'share' = 'number';
  if (isIdleCount || isKind) inferred = 'number';
  else if (/^1 (when|unless) /.test(meaning) || (isOwn && isZeroOrOne)) inferred = 'binary';
  else if (isShare) inferred = 'share';

  const type = about.types?.[metric] ?? inferred;
  if (type === 'number' || values.some((value) => value < 0 || value > 1)) return 'number';
  return type === 'binary' && isZeroOrOne ? 'binary' : 'share';
}

/**
 * The interval of a share is clipped to 0 and 1, and that of a number that is never negative to 0.
 * @param cells the result of {@link cellsOf} for each value
 * @param isSigned the metric has a negative value somewhere in the experiment
 */
export function describeSample(
  values: readonly number[],
  type: MetricType,
  unit: Unit = 'seed',
  cells: readonly (readonly number[])[] = [],
  isSigned = values.some((value) => value < 0),
): DescribedFigure {
  const found = describe(values, type === 'binary');
  const { error, degrees, isTwoWay } = standardErrorOf(values, type === 'binary' ? [] : cells);
  const half = isTwoWay ? studentQuantile(0.975, degrees) * error : 0;
  const { low, high } = isTwoWay ? { low: found.mean - half, high: found.mean + half } : found.interval;
  const usualMethod = type === 'binary' ? 'wilson' : 'student';
  return {
    ...found,
    interval: { low: isSigned ? low : Math.max(0, low), high: type === 'number' ? high : Math.min(1, high) },
    method: values.length < 2 ? 'none' : usualMethod,
    ...(unit === 'question' && { unit }),
    ...(isTwoWay && { isTwoWay }),
  };
}

/** The kind of each metric that the agents have recorded in any of the runs. */
export type OwnMetrics = ReadonlyMap<string, AgentFigure['kind']>;

export function findOwnMetrics(runs: readonly FinishedRun[]): OwnMetrics {
  const own = new Map<string, AgentFigure['kind']>();
  for (const [name, { kind }] of runs.flatMap(({ result }) => Object.entries(result.agentFigures ?? {}))) {
    if (own.get(name) !== 'measure') own.set(name, kind);
  }
  return own;
}

/** A run's value of a metric. A count that no agent incremented is 0; a measurement that none took is `undefined`. */
export function figureOf(run: FinishedRun, metric: string, own: OwnMetrics): number | undefined {
  const value = readRecorded(run, metric, own);
  const { agentFigures, unrecorded } = run.result;
  if (value !== undefined || agentFigures === undefined) return value;

  const isCount = own.has(metric) ? own.get(metric) === 'count' : !unrecorded?.includes(metric);
  return isCount ? 0 : undefined;
}

/** If agents use the name of a built-in metric in any run, the built-in one stands in for it in none. */
export function readRecorded({ result }: FinishedRun, metric: string, own?: OwnMetrics): number | undefined {
  const { metrics, agentFigures, unrecorded } = result;
  if (agentFigures === undefined) return readAliased(metrics, metric);

  const isShadowed = own?.has(metric) && !Object.hasOwn(agentFigures, metric);
  if (isShadowed || unrecorded?.includes(metric)) return undefined;
  return metric === 'deliveredShare' ? readAliased(metrics, metric) : metrics[metric];
}

/** Removes the built-in description from each metric whose name the agents use for their own. */
export function describeOwnMetrics(about: ScenarioAbout, runs: readonly FinishedRun[]): ScenarioAbout {
  const own = findOwnMetrics(runs);
  const kept = Object.entries(about.meanings).filter(
    ([name]) => !own.has(name) || !about.builtInMeanings?.includes(name),
  );
  return { ...about, meanings: Object.fromEntries(kept) };
}

export function countCensored(runs: readonly FinishedRun[], metric: string): number {
  return runs.filter(({ result }) => result.censored?.includes(metric)).length;
}

export function isKnown(runs: readonly FinishedRun[], metric: string): boolean {
  return runs.some((run) => readRecorded(run, metric) !== undefined);
}

export function groupByPoint(runs: readonly FinishedRun[]): readonly (readonly FinishedRun[])[] {
  const sorted = runs.toSorted((a, b) => a.task.index - b.task.index);
  return [...Map.groupBy(sorted, ({ task }) => JSON.stringify(task.point)).values()];
}
