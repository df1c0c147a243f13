/** Measures two candidates side by side, and decides whether their difference is more than noise. */

import { reasonOf } from '../../../client/internal.ts';
import { oneLine } from '../../../protocol/fence.ts';
import { type EntryOf, textCharsMax } from './entries.ts';
import type { Attempt, SwarmView } from './swarm-view.ts';
import type { SwarmProblem } from './types.ts';

export interface Comparison {
  /** The mean scores on this machine. */
  readonly before: number;
  readonly after: number;
  /** The standard deviation of the difference in one pair of runs. */
  readonly noise: number;
  readonly runs: number;
  readonly isGain: boolean;
}

export type Assessment = Pick<EntryOf<'verdict'>, 'outcome' | 'score' | 'reason'> & {
  readonly comparison?: Comparison;
};

/**
 * A sequential paired t-test. Each bound is Student's one-sided quantile for 0.2 %, so that noise passes in at most 0.6 %
 * of all comparisons. Below `tMin`, further runs would hardly reach a bound.
 */
const looks = [
  { runs: 5, tMin: 0.7, bound: 5.96 },
  { runs: 10, tMin: 1.3, bound: 3.84 },
  { runs: 20, tMin: Infinity, bound: 3.28 },
];

export const toText = (said: unknown) => oneLine(reasonOf(said), textCharsMax - 1);
/** Allows for different floating-point libraries. */
export const isSameScore = (a: number, b: number) => Math.abs(a - b) <= 1e-9 * Math.abs(a);

export async function scoreOf(
  problem: Pick<SwarmProblem, 'score'>,
  candidate: unknown,
  data: unknown,
): Promise<number> {
  const score = await problem.score(structuredClone(candidate), data);
  if (!Number.isFinite(score)) throw new Error(`The score is ${String(score)}, not a finite number.`);
  return score;
}

/** Converts `after` to the scale on which `before` is `level`, since machines differ in speed. */
export function rescale(level: number, before: number, after: number): number {
  if (level === before) return after;
  return level / before > 0 && after / before > 0 && before !== 0
    ? (level * after) / before
    : level + after - before;
}

/** Runs both in random order, so that a warm cache or a drifting load favours neither. */
async function compare(
  { terms, gain }: SwarmView,
  measure: (side: 0 | 1) => Promise<number>,
): Promise<Comparison> {
  const pairs: [number, number][] = [];
  const mean = (read: (pair: [number, number]) => number) => {
    const first = read(pairs[0]!);
    return first + pairs.reduce((sum, pair) => sum + (read(pair) - first), 0) / pairs.length;
  };
  for (;;) {
    const pair: [number, number] = [0, 0];
    for (const side of Math.random() < 0.5 ? ([0, 1] as const) : ([1, 0] as const))
      pair[side] = await measure(side);
    const runs = pairs.push(pair);
    const [before, after] = [mean(([one]) => one), mean(([, one]) => one)];
    const gained = isSameScore(before, after) ? 0 : gain(after, before);
    if (terms.exact) return { before, after, runs, noise: 0, isGain: gained > 0 };
    const look = looks.find((one) => one.runs === runs);
    if (look === undefined) continue;
    const noise = Math.sqrt((mean(([a, b]) => (gain(b, a) - gained) ** 2) * runs) / (runs - 1));
    const t = gained && gained / (noise / Math.sqrt(runs));
    if (t >= look.bound || !(t >= look.tMin)) return { before, after, runs, noise, isGain: t >= look.bound };
  }
}

/** Compares `attempt` with `against` on this machine, without regard to what its author claims. */
export async function measureGain(
  view: SwarmView,
  problem: SwarmProblem,
  attempt: Attempt,
  against: Attempt,
): Promise<Assessment> {
  const sides = [against.candidate, attempt.candidate];
  const measure = (side: 0 | 1) => scoreOf(problem, sides[side], view.terms.data);
  let lastSide = 0;
  try {
    for (const candidate of sides) await problem.fetch?.(candidate);
    try {
      const comparison = await compare(view, (side) => {
        lastSide = side;
        return measure(side);
      });
      const score = view.terms.exact
        ? comparison.after
        : rescale(against.score, comparison.before, comparison.after);
      return { outcome: comparison.isGain ? 'confirmed' : 'no-gain', score, comparison };
    } catch (error) {
      if (lastSide === 0) throw error;
      // If the other one fails too, the cause is this machine.
      await measure(0);
      return { outcome: 'invalid', reason: toText(error) };
    }
  } catch (error) {
    return { outcome: 'unable', reason: toText(error) };
  }
}

/** Also checks the author's score. A noisy score is false only if neither noise nor a different machine explains it. */
export async function assess(
  view: SwarmView,
  problem: SwarmProblem,
  attempt: Attempt,
  against: Attempt,
): Promise<Assessment> {
  const found = await measureGain(view, problem, attempt, against);
  const { comparison, score } = found;
  if (comparison === undefined || score === undefined) return found;
  const { before, noise, isGain } = comparison;
  const isRepeatable = noise === 0 && isSameScore(before, against.score);
  if (view.terms.exact && !isRepeatable)
    return {
      outcome: 'unable',
      reason: `The score is not exact: ${before} here, and ${against.score} before.`,
    };
  const excess = view.gain(attempt.claimed, score) / Math.abs(against.score);
  const isFalse = view.terms.exact
    ? !isSameScore(attempt.claimed, score)
    : excess > (isRepeatable ? 0.1 : isGain ? Infinity : 0.3 + (10 * noise) / Math.abs(before));
  return isFalse
    ? {
        outcome: 'false',
        score,
        reason: `It claims ${attempt.claimed}, but scores ${Number(score.toPrecision(10))}.`,
      }
    : found;
}
