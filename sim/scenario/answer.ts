/** Summarizes an experiment in one sentence: its first metric and the effect of each parameter, with uncertainty. */

import { studentQuantile } from '../../analysis/distributions.ts';
import { describe, hasWidth, standardErrorOf, subtractRows } from '../../analysis/intervals.ts';
import { meanOf } from '../../analysis/statistics.ts';
import { type Comparison, pairsMin, showP } from './compare.ts';
import { findFactors, findInteractions } from './contrasts.ts';
import type { ScalarValue } from './located.ts';
import type { FinishedRun } from './run-task.ts';
import {
  cellsOf,
  countCensored,
  type DescribedFigure,
  describeSample,
  figureOf,
  findOwnMetrics,
  isKnown,
  observationsOf,
  typeOf,
  type Unit,
  unitOf,
} from './samples.ts';
import type { ScenarioAbout } from './scenario-file.ts';
import { joinWords } from './setup-sentences.ts';

/** Maximum number of parameters in the sentence. The others appear only in the table. */
const effectsMax = 3;

interface Effect {
  readonly words: string;
  readonly size: number;
}

/** The paired differences between two levels of a parameter. */
type Change = ReturnType<typeof describe> &
  ReturnType<typeof standardErrorOf> & { readonly pairs: readonly (readonly [number, number])[] };

/** Describes the first metric. Returns an empty string if no run has it. */
export function answerStudyQuestion(about: ScenarioAbout, all: readonly FinishedRun[]): string {
  const metric = about.metrics[0] ?? '';
  const unit = unitOf(all, metric);
  const runs = observationsOf(all, metric, unit);
  const ownMetrics = findOwnMetrics(runs);
  const read = (run: FinishedRun) => figureOf(run, metric, ownMetrics);
  const values = runs.flatMap((run) => read(run) ?? []);
  if (!isKnown(runs, metric)) return '';
  const meaning = about.meanings[metric];
  const censored = countCensored(runs, metric);
  const cut = censored === 0 ? '' : `, censored in ${censored} of ${runs.length} runs,`;
  const name = `${meaning ? `${metric} (${meaning})` : metric}${cut}`;
  const varied = [...findFactors(runs).keys()];
  const cells = runs.map((run) => cellsOf([run], metric));
  if (varied.length === 0) {
    return `${name} is ${showMean(describeSample(values, typeOf(about, all, metric), unit, cells))}.`;
  }
  const effects = varied
    .flatMap((parameter) => describeEffect(about, runs, parameter, read, unit) ?? [])
    .sort((a, b) => b.size - a.size)
    .slice(0, effectsMax);
  if (effects.length === 0) return '';
  const aside = varied.length > 1 ? 'On average over the other parameters, ' : '';
  const interactions = findInteractions(all, metric)
    .filter(({ isClear }) => isClear)
    .slice(0, effectsMax);
  const seedCount = new Set(runs.map(({ task }) => task.seed)).size;
  const isFew = seedCount > 1 && seedCount < pairsMin;
  return [
    `${aside}${name} ${effects.map(({ words }) => words).join('; ')}.`,
    ...interactions.map((interaction) => describeInteraction(about, interaction)),
    ...(isFew ? [`${seedCount} ${unit}s are too few for a reliable result: run ${pairsMin} or more.`] : []),
  ].join(' ');
}

function describeInteraction({ labels = {} }: ScenarioAbout, found: Comparison): string {
  const { factor, from, to } = found.effectOf!;
  const other = Object.keys(found.point)[0]!;
  const name = labels[factor] ?? factor;
  const otherName = labels[other] ?? other;
  const effects = `by ${show(found.leftMean)} when ${otherName} is ${found.point[other]}, and by ${show(found.rightMean)} when ${otherName} is ${found.otherPoint?.[other]}`;
  return `The effect of ${name} depends on ${otherName} (${showP(found.p)}, adjusted for the number of interactions): going from ${name} = ${from} to ${name} = ${to} changes ${found.metric} ${effects}.`;
}

/**
 * Compares the smallest level of a numeric parameter with the largest. Categories have no order, so those with the
 * lowest and the highest mean are compared, with an interval that allows for this selection (Bonferroni). A peak or
 * trough between the ends comes first.
 */
function describeEffect(
  { labels = {}, unusedParameters = [], metrics: [metric = ''] }: ScenarioAbout,
  runs: readonly FinishedRun[],
  parameter: string,
  read: (run: FinishedRun) => number | undefined,
  unit: Unit,
): Effect | undefined {
  if (unusedParameters.includes(parameter)) {
    return {
      size: 0,
      words: `was not tested against ${parameter}, because $${parameter} is not used in the scenario`,
    };
  }
  const meanAt = (some: readonly FinishedRun[], level: ScalarValue) =>
    meanOf(some.flatMap((run) => (run.task.point[parameter] === level ? (read(run) ?? []) : [])));
  const given = findFactors(runs).get(parameter)!;
  const isOrdered = given.every((level) => typeof level === 'number');
  const rankOf = (level: ScalarValue) => (isOrdered ? Number(level) : meanAt(runs, level));
  const levels = given.filter((level) => !Number.isNaN(rankOf(level))).sort((a, b) => rankOf(a) - rankOf(b));
  const cellsAt = (some: readonly FinishedRun[], level: ScalarValue) =>
    cellsOf(
      some.filter(({ task }) => task.point[parameter] === level),
      metric,
    );
  const compare = (from: ScalarValue, to: ScalarValue): Change | undefined => {
    const groups = [...Map.groupBy(runs, ({ task }) => task.seed).values()].filter((own) =>
      [from, to].every((level) => Number.isFinite(meanAt(own, level))),
    );
    if (groups.length === 0) return undefined;
    const pairs = groups.map((own) => [meanAt(own, from), meanAt(own, to)] as const);
    const differences = pairs.map(([before, after]) => after - before);
    const cells = groups.map((own) => subtractRows(cellsAt(own, to), cellsAt(own, from)));
    return { pairs, ...describe(differences), ...standardErrorOf(differences, cells) };
  };
  const change = levels.length < 2 ? undefined : compare(levels[0]!, levels.at(-1)!);
  const label = labels[parameter] ?? parameter;
  const ends = change && describeEnds(change, levels, label, isOrdered, unit);
  if (!isOrdered) return ends;
  const curve = levels
    .map((level) => ({ level, mean: meanAt(runs, level) }))
    .filter(({ mean }) => Number.isFinite(mean));
  const means = curve.map(({ mean }) => mean);
  const turns = findTurns(means);
  if (turns.length === 0) return ends;
  const testCount = (curve.length * (curve.length - 1)) / 2;
  const phrases = turns.map(({ at, sign, sides, isGlobal }) => {
    const { level, mean } = curve[at]!;
    const isClear = sides.every((side) => {
      const found = compare(curve[side]!.level, level);
      if (found === undefined || found.count < 2) return false;
      return sign * found.mean > studentQuantile(1 - 0.025 / testCount, found.degrees) * found.error;
    });
    const digits = Math.max(...sides.map((side) => countDigitsApart(mean, means[side]!)));
    const kind = `${isGlobal ? '' : 'local '}${sign > 0 ? 'peak' : 'trough'}`;
    return `a ${kind} of ${show(mean, digits)} when ${label} is ${level}${isClear ? '' : ' (this may be noise)'}`;
  });
  return {
    size: Math.max(...means) - Math.min(...means),
    words: `has ${phrases.join(' and ')}${ends === undefined ? '' : `, and from end to end ${ends.words}`}`,
  };
}

/**
 * Finds the highest and the lowest mean, if they are not at an end. A curve that turns only between those two gets its
 * most prominent local peak. `sides` are the positions on the left and the right that differ most from the turn.
 */
function findTurns(means: readonly number[]) {
  // Smaller differences are rounding errors.
  const tolerance = 1e-9 * Math.max(...means.map(Math.abs));
  const found = [1, -1].flatMap((sign) => {
    const heights = means.map((mean) => sign * mean);
    const top = Math.max(...heights);
    const lowestIn = (from: number, to?: number) =>
      heights.indexOf(Math.min(...heights.slice(from, to)), from);
    return heights
      .slice(1, -1)
      .map((height, before) => {
        const at = before + 1;
        const sides = [lowestIn(0, at), lowestIn(at + 1)];
        const prominence = Math.min(...sides.map((side) => height - heights[side]!));
        return { at, sign, sides, prominence, isGlobal: height === top };
      })
      .filter(({ prominence }) => prominence > tolerance)
      .sort((a, b) => Number(b.isGlobal) - Number(a.isGlobal) || b.prominence - a.prominence)
      .slice(0, 1);
  });
  const global = found.filter(({ isGlobal }) => isGlobal);
  return global.length > 0 ? global : found.slice(0, 1);
}

function describeEnds(
  { pairs, mean, deviation, count, error, degrees, isTwoWay }: Change,
  levels: readonly ScalarValue[],
  label: string,
  isOrdered: boolean,
  unit: Unit,
): Effect {
  const first = levels[0]!;
  const last = levels.at(-1)!;
  const [before, after] = showApart(
    ...([0, 1].map((side) => meanOf(pairs.map((pair) => pair[side]!))) as [number, number]),
  );
  const way = isOrdered ? `${label} from ${first} to ${last}` : label;
  const size = Math.abs(mean);
  if (before === after && deviation === 0) {
    return {
      size,
      words: `is ${before} whether ${label} is ${joinWords(isOrdered ? [first, last] : levels, 'or')}`,
    };
  }
  const moves = isOrdered
    ? `${mean > 0 ? 'rises' : 'falls'} from ${before} to ${after} with ${way}`
    : `is highest with ${label} ${last}, at ${after}, and lowest with ${first}, at ${before}`;
  if (count < 2) return { size, words: `${moves} (one ${unit}, so there is no interval)` };
  const testCount = isOrdered ? 1 : (levels.length * (levels.length - 1)) / 2;
  const half = studentQuantile(1 - 0.025 / testCount, degrees) * error;
  if (!hasWidth({ low: mean - half, high: mean + half })) {
    return {
      size,
      words: `${moves} (difference ${show(mean)} for each of the ${count} ${unit}s, so there is no interval)`,
    };
  }
  const digits = countDigitsApart(mean - half, mean + half);
  const kind = `${testCount > 1 ? 'Bonferroni-adjusted ' : ''}95 % interval`;
  let paired = '';
  if (isTwoWay) paired = ', over questions and seeds';
  else if (unit === 'question') paired = ', paired by question';

  const range = `difference ${show(mean, digits)}, ${kind} ${show(mean - half, digits)} to ${show(mean + half, digits)}${paired}`;
  if (size > half) return { size, words: `${moves} (${range})` };
  return {
    size,
    words: isOrdered
      ? `does not clearly change with ${way} (${range})`
      : `does not clearly depend on ${way} (${after} with ${last} and ${before} with ${first}: ${range})`,
  };
}

function showMean({ mean, interval, count, method, unit }: DescribedFigure): string {
  const name = unit ?? 'run';
  if (method === 'none') return `${show(mean)} in one ${name}`;
  if (interval.low === interval.high) return `${show(mean)} in all ${count} ${name}s`;
  return `${show(mean)} (95 % interval ${showApart(interval.low, interval.high).join(' to ')}, ${count} ${name}s)`;
}

/** Formats two values with as many digits as it takes to tell them apart. */
function showApart(a: number, b: number): readonly [string, string] {
  const digits = countDigitsApart(a, b);
  return [show(a, digits), show(b, digits)];
}

function countDigitsApart(a: number, b: number): number {
  let digits = 2;
  while (digits < 10 && show(a, digits) === show(b, digits)) digits++;
  return show(a, digits) === show(b, digits) ? 2 : digits;
}

function show(value: number, digits = 2): string {
  // Whole digits are never replaced by zeros, so that printed means subtract to the printed difference.
  return String(
    Math.abs(value) >= 10 ** digits ? Math.round(value) : Number(value.toPrecision(digits)),
  ).replace('-', '−');
}
