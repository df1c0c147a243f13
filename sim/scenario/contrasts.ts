/** Comparisons within one sweep, paired by seed: the levels of a factor, and whether its effect depends on another factor. */

import { subtractRows } from '../../analysis/intervals.ts';
import { meanOf } from '../../analysis/statistics.ts';
import { AmpError } from '../../protocol/errors.ts';
import { type Comparison, type Contrast, contrastRuns, testContrasts } from './compare.ts';
import { resolveName } from './deprecated-names.ts';
import type { ScalarValue } from './located.ts';
import type { FinishedRun } from './run-task.ts';
import {
  cellsOf,
  countCensored,
  figureOf,
  findOwnMetrics,
  groupByPoint,
  observationsOf,
  unitOf,
} from './samples.ts';

/** Two levels of a factor. */
type Step = NonNullable<Comparison['effectOf']>;

/** The parameters that were varied, each with its levels in the order of the sweep. */
export function findFactors(runs: readonly FinishedRun[]): ReadonlyMap<string, readonly ScalarValue[]> {
  const points = groupByPoint(runs).map(([run]) => run!.task.point);
  const all = Object.keys(points[0] ?? {}).map(
    (name) => [name, [...new Set(points.map((point) => point[name] ?? null))]] as const,
  );
  return new Map(all.filter(([, levels]) => levels.length > 1));
}

/**
 * Compares each level of a factor with its first level, at each combination of the other factors, and tests the
 * interactions. All tests form one family.
 * @throws AmpError AMP-1502 for a factor that was not varied, AMP-1903 for an unknown metric
 */
export function compareLevels(
  runs: readonly FinishedRun[],
  given: string,
  metrics: readonly string[],
): readonly Comparison[] {
  const factors = findFactors(runs);
  const factor = resolveName(given, (name) => factors.has(name));
  if (!factors.has(factor)) {
    const varied = [...factors.keys()].join(', ') || 'none';
    throw new AmpError(
      'AMP-1502',
      `Pass two folders, or one folder and --by with one of its varied parameters: ${varied}.`,
    );
  }
  const steps = [...factors].flatMap(([name, [from = null, ...rest]]) =>
    rest.map((to): Step => ({ factor: name, from, to })),
  );
  const own = steps.filter((step) => step.factor === factor);
  const others = steps.filter((step) => step.factor !== factor);
  return testContrasts([
    ...own.flatMap(({ from, to }) =>
      contrastRuns(runsAt(runs, factor, from), runsAt(runs, factor, to), metrics, factor),
    ),
    ...metrics.flatMap((metric) =>
      own.flatMap((step) => others.map((other) => contrastEffects(runs, metric, step, other))),
    ),
  ]);
}

/** Tests the interaction of each pair of factors, between their first and last levels. */
export function findInteractions(runs: readonly FinishedRun[], metric: string): readonly Comparison[] {
  const steps = [...findFactors(runs)].map(
    ([factor, levels]): Step => ({ factor, from: levels[0]!, to: levels.at(-1)! }),
  );
  return testContrasts(
    steps.flatMap((step, i) => steps.slice(0, i).map((other) => contrastEffects(runs, metric, step, other))),
  );
}

/** A difference of differences: the effect of `step` at two levels of another factor, on average over any further ones. */
function contrastEffects(runs: readonly FinishedRun[], metric: string, step: Step, other: Step): Contrast {
  const ownMetrics = findOwnMetrics(runs);
  const isAt = ({ task }: FinishedRun, { factor, from, to }: Step) =>
    [from, to].includes(task.point[factor] ?? null);
  const pairedBy = unitOf(runs, metric);
  const used = observationsOf(runs, metric, pairedBy).filter((run) => isAt(run, step) && isAt(run, other));
  const pointCount = groupByPoint(used).length;
  // Skip seeds with a missing run or value, which would weight the points unequally.
  const seeds = [...Map.groupBy(used, ({ task }) => task.seed).values()].filter(
    ({ length }) => length === pointCount,
  );
  const mean = (some: readonly FinishedRun[]) =>
    meanOf(some.map((run) => figureOf(run, metric, ownMetrics) ?? Number.NaN));
  const effect = (some: readonly FinishedRun[]) =>
    mean(runsAt(some, step.factor, step.to)) - mean(runsAt(some, step.factor, step.from));
  const effectCells = (some: readonly FinishedRun[]) =>
    subtractRows(
      cellsOf(runsAt(some, step.factor, step.to), metric),
      cellsOf(runsAt(some, step.factor, step.from), metric),
    );
  const { factor, from, to } = other;
  return {
    metric,
    pairedBy,
    effectOf: step,
    point: { [factor]: from },
    otherPoint: { [factor]: to },
    censoredCount: countCensored(used, metric),
    values: seeds
      .map((own) => [effect(runsAt(own, factor, from)), effect(runsAt(own, factor, to))] as const)
      .filter((pair) => pair.every(Number.isFinite)),
    cells: seeds.map((own) =>
      subtractRows(effectCells(runsAt(own, factor, to)), effectCells(runsAt(own, factor, from))),
    ),
  };
}

function runsAt(runs: readonly FinishedRun[], factor: string, level: ScalarValue): readonly FinishedRun[] {
  return runs.filter(({ task }) => task.point[factor] === level);
}
