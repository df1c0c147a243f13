/** The result of an ablation: how each variant of a scenario differs from its baseline, on the same seeds. */
import { hasWidth, type Interval } from '../../analysis/intervals.ts';
import { baseline } from '../peers/scenario-rules.ts';
import { type Comparison, pairsMin, showP } from './compare.ts';
import { compareLevels, findFactors } from './contrasts.ts';
import type { FinishedRun } from './run-task.ts';
import { groupByPoint, isKnown } from './samples.ts';
import type { ScenarioAbout } from './scenario-file.ts';
import type { Summary } from './summary.ts';

export interface Ablation {
  readonly metrics: readonly string[];
  readonly points: Summary['points'];
  /** Each metric is one family of tests. */
  readonly comparisons: readonly Comparison[];
  /** The variants whose runs have the baseline's digests. */
  readonly unchanged: readonly string[];
}

/** Returns `undefined` unless `variant` is the only varied parameter, and starts with the baseline. */
export function findAblation(
  about: ScenarioAbout,
  { points }: Summary,
  runs: readonly FinishedRun[],
): Ablation | undefined {
  const factors = findFactors(runs);
  const metrics = about.metrics.filter((metric) => isKnown(runs, metric));
  const isAblation = factors.size === 1 && factors.get('variant')?.[0] === baseline;
  if (!isAblation || 'variant' in about.parameters || metrics.length === 0) return undefined;
  const [first, ...others] = groupByPoint(runs);
  const digests = new Map(first!.map(({ task, result }) => [task.seed, result.digest]));
  return {
    metrics,
    points,
    comparisons: metrics.flatMap((metric) => compareLevels(runs, 'variant', [metric])),
    unchanged: others
      .filter((own) => own.every(({ task, result }) => digests.get(task.seed) === result.digest))
      .map(([run]) => String(run!.task.point.variant)),
  };
}

/** The headline: the largest difference in the first metric, with the sign that the table has. */
export function answerAblation({ metrics: [metric], comparisons }: Ablation): string {
  const [largest] = comparisons
    .filter((comparison) => comparison.metric === metric)
    .sort((a, b) => Math.abs(b.difference) - Math.abs(a.difference));
  if (largest === undefined) return '';
  const { difference, interval, otherPoint, isClear } = largest;
  if (difference === 0) return `No variant changes the mean of ${metric}.`;
  return `${metric} changes most with ${otherPoint?.variant}: ${difference > 0 ? '+' : ''}${show(difference)}${range(interval)} against the baseline${isClear ? '' : ', which may be noise'}.`;
}

const show = (value: number) =>
  String(Math.abs(value) >= 1_000 ? Math.round(value) : Number(value.toFixed(3)));
const range = (interval: Interval) =>
  hasWidth(interval) ? ` [${show(interval.low)}, ${show(interval.high)}]` : '';

/** One table for each metric, whose first row is the head, and the sentences that explain them. */
export function describeAblation({ metrics, points, comparisons, unchanged }: Ablation) {
  const seedCount = Math.min(...points.map(({ seeds }) => seeds.length));
  const tables = metrics.map((metric) => [
    [metric, 'mean', 'minus baseline', 'test'],
    ...points.map(({ point: { variant }, metrics: { [metric]: own } }) => {
      const found = comparisons.find(
        (comparison) => comparison.metric === metric && comparison.otherPoint?.variant === variant,
      );
      const isTested = found !== undefined && seedCount >= pairsMin && hasWidth(found.interval);
      return [
        String(variant),
        own === undefined
          ? 'not measured'
          : `${show(own.mean)}${own.method === 'none' ? '' : range(own.interval)}`,
        found ? `${found.difference > 0 ? '+' : ''}${show(found.difference)}${range(found.interval)}` : '',
        isTested ? `${found.isClear ? 'clear' : 'not clear'}, ${showP(found.p)}` : '',
      ];
    }),
  ]);
  const notes = [
    'Brackets are 95 % intervals, and differences are paired. A value without them is the same in all runs.',
    seedCount < pairsMin
      ? `A test needs ${pairsMin} seeds, and this has ${seedCount}.`
      : 'Each p has Holm’s correction within its metric.',
    ...(comparisons.some(({ isClear }) => isClear) ? [] : ['More --seeds would show smaller differences.']),
    ...unchanged.map(
      (variant) =>
        `${variant} repeats the baseline exactly: it changes nothing in this scenario, which may never use it.`,
    ),
  ];
  return { tables, notes };
}
