/** The statistics that tell a gain from noise. All tolerate runs that are far worse than the others. */
import type { SwarmView } from './swarm-view.ts';

type Scores = readonly number[];

export interface Comparison {
  /** The median scores on this machine. */
  readonly before: number;
  readonly after: number;
  /** The standard deviation of the difference in one pair of runs. */
  readonly noise: number;
  readonly runs: number;
  readonly isGain: boolean;
}

/**
 * A sequential t-test on trimmed means (Yuen 1974), without the `trimmed` worst runs of each side. Each bound is Student's
 * one-sided quantile for 0.1 %. Below `winsMin`, further runs would hardly reach a bound.
 */
const looks = [
  { runs: 3, trimmed: 0, bound: 7.17, winsMin: 0.5 },
  { runs: 4, trimmed: 0, bound: 5.21, winsMin: 0.5 },
  { runs: 5, trimmed: 1, bound: 5.21, winsMin: 0.55 },
  { runs: 6, trimmed: 1, bound: 4.5, winsMin: 0.6 },
  { runs: 8, trimmed: 2, bound: 4.14, winsMin: 0.6 },
  { runs: 11, trimmed: 3, bound: 3.79, winsMin: 0.65 },
  { runs: 15, trimmed: 3, bound: 3.5, winsMin: 0.7 },
  { runs: 20, trimmed: 4, bound: 3.39, winsMin: Infinity },
];

const meanOf = (values: Scores) =>
  values[0]! + values.reduce((sum, value) => sum + (value - values[0]!), 0) / values.length;

export function medianOf(values: Scores): number {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
}

export function sumSquares(values: Scores): number {
  const mean = meanOf(values);
  return values.reduce((sum, value) => sum + (value - mean) ** 2, 0);
}

/** Estimates the standard deviation of one run. Of the distances between two normal values, 40 % are below 0.74 of it. */
export function spreadOf(...groups: readonly Scores[]): number {
  const distances = groups
    .flatMap((runs) => runs.flatMap((run, at) => runs.slice(0, at).map((other) => Math.abs(run - other))))
    .sort((a, b) => a - b);
  return (distances[Math.floor(0.4 * distances.length)] ?? 0) / 0.74;
}

/** The share of all pairs of runs in which `after` is better. A tie counts half. */
export const shareOfWins = ({ gain }: SwarmView, before: Scores, after: Scores) =>
  meanOf(after.flatMap((score) => before.map((other) => (1 + Math.sign(gain(score, other))) / 2)));

/** Decides on equally many runs of both sides. Returns `undefined` if it needs more. */
export function compareRuns(view: SwarmView, first: Scores, second: Scores): Comparison | undefined {
  const runs = first.length;
  const before = medianOf(first);
  const after = medianOf(second);
  const isEnough = view.beats(after, before);
  if (view.terms.exact) return { before, after, runs, noise: 0, isGain: isEnough };
  const look = looks.find((candidate) => candidate.runs === runs);
  if (look === undefined) return undefined;
  const kept = runs - look.trimmed;
  const summarize = (scores: typeof first) => {
    const sorted = scores.toSorted((first, other) => view.gain(other, first));
    const winsorized = sorted.map((_, at) => sorted[Math.min(at, kept - 1)]!);
    return { mean: meanOf(sorted.slice(0, kept)), variance: sumSquares(winsorized) / (kept - 1) };
  };
  const a = summarize(first);
  const b = summarize(second);
  const noise = Math.sqrt(a.variance + b.variance);
  const gained = view.gain(b.mean, a.mean);
  // A score with few possible values often repeats three times by chance.
  const gainNeeded = (look.bound * noise) / Math.sqrt(kept);
  const isClear = gained > gainNeeded && (noise > 0 || runs > 3);
  if (!isClear && shareOfWins(view, first, second) > look.winsMin) return undefined;
  return { before, after, runs, noise, isGain: isClear && isEnough };
}
