/** Measures an attempt against another on this machine: briefly during the search, and strictly for its result. */

import { reasonOf } from '../../../client/internal.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { type Comparison, compareRuns, medianOf, shareOfWins, spreadOf, sumSquares } from './compare.ts';
import { type EntryOf, outputCharsMax, textCharsMax } from './entries.ts';
import { marginOf, openRuns, scoreOf } from './runs.ts';
import type { Attempt, SwarmView } from './swarm-view.ts';
import type { SwarmProblem } from './types.ts';

export type Assessment = Pick<EntryOf<'verdict'>, 'outcome' | 'score' | 'reason'> & {
  readonly comparison?: Comparison;
};

/** `measure` runs the attempt. `reference` has the runs of the other one that the comparison used. */
type Test = (
  measure: () => Promise<number>,
) => Promise<{ readonly comparison: Comparison; readonly reference: readonly number[] } | undefined>;

const retestsMax = 6;
/** A doubtful gain is retested only while the member has made fewer runs than this. */
const runBudget = { first: 7, perAttempt: 1.25 };
const referenceRuns = 6;
/** A claim of this share is seldom noise. */
const clearShare = 0.12;
/** In standard errors. Noise passes a retest now and then, which costs little: the result has its own test. */
const retestBound = 3;
/** Nobody is accused of a false score after fewer runs. */
const accusingRuns = 4;

export const toText = (said: unknown) => oneLine(reasonOf(said), textCharsMax - 1);
export const toOutput = (text: string) =>
  text
    .replaceAll(/[^\P{Cc}\n\t]/gu, '')
    .slice(-outputCharsMax)
    .toWellFormed();
/** Allows for different floating-point libraries. */
export const isSameScore = (a: number, b: number) => Math.abs(a - b) <= 1e-9 * Math.abs(a);

/** Runs both afresh and in random order, so that a warm cache or a drifting load favours neither. */
export function measureGain(
  view: SwarmView,
  problem: SwarmProblem,
  attempt: Attempt,
  against: Attempt,
): Promise<Assessment> {
  return runTest(view, problem, attempt, against, async (measure) => {
    const reference: number[] = [];
    const own: number[] = [];
    for (;;) {
      for (const isOwn of Math.random() < 0.5 ? [false, true] : [true, false]) {
        if (isOwn) own.push(await measure());
        else reference.push(await scoreOf(problem, against.candidate, view.terms.data));
      }
      const comparison = compareRuns(view, reference, own);
      if (comparison !== undefined) return { comparison, reference };
    }
  });
}

/** Compares new runs of `attempt` with the kept runs of `against`, and stops as soon as it can. */
export function retest(
  view: SwarmView,
  problem: SwarmProblem,
  attempt: Attempt,
  against: Attempt,
): Promise<Assessment> {
  const kept = openRuns(view, problem);
  return runTest(view, problem, attempt, against, async (measure) => {
    let reference = await kept.fill(against);
    const claimedShare = view.gain(attempt.claimed, against.score) / Math.abs(against.score);
    const standsOut = () => claimedShare * Math.abs(medianOf(reference)) >= marginOf(reference);
    if (!view.terms.exact && attempt.verdicts.every(({ outcome }) => outcome === 'no-gain')) {
      const isDoubtful =
        claimedShare < Math.min(clearShare, (4 * spreadOf(reference)) / Math.abs(medianOf(reference)));
      if (isDoubtful && kept.count() > runBudget.first + runBudget.perAttempt * view.attemptCount) {
        return undefined;
      }
      // A further run of the reference also serves all later attempts.
      if (claimedShare < clearShare && standsOut() && reference.length < referenceRuns) {
        reference = await kept.fill(against, undefined, reference.length + 1);
      }
      if (!standsOut()) return undefined;
    }
    // One slow run must not end a clear claim.
    const isLarge = claimedShare > (spreadOf(reference) === 0 ? 0.1 : 0.3);
    const smallRunsMin = claimedShare < clearShare ? 1 : 3;
    const runsMin = isLarge ? accusingRuns : smallRunsMin;
    for (const own: number[] = []; ;) {
      own.push(await measure());
      const runs = own.length;
      kept.add(attempt, own.at(-1)!);
      if (view.terms.exact) return { comparison: compareRuns(view, reference.slice(-1), own)!, reference };
      const hoped = own.toSorted((a, b) => view.gain(b, a))[(runs - 1) >> 1]!;
      const level = medianOf(reference);
      const isHopeless = !view.beats(hoped, level) || view.gain(hoped, level) < marginOf(reference);
      if (runs === 2 && !isHopeless) await kept.refresh(against, 3);
      reference = await kept.fill(against, undefined, Math.max(3, runs));
      const before = medianOf(reference);
      const after = medianOf(own);
      const error = spreadOf(reference, own) * Math.sqrt(1 / runs + 1 / reference.length);
      const isGain =
        runs > 1 &&
        view.beats(after, before) &&
        view.gain(after, before) >= retestBound * error &&
        shareOfWins(view, reference, own) > 0.65;
      if (!isGain && runs < (isHopeless ? runsMin : retestsMax)) continue;
      const noise = Math.sqrt(
        (2 * (sumSquares(reference) + sumSquares(own))) / (reference.length + runs - 2),
      );
      return { comparison: { before, after, runs, noise, isGain }, reference };
    }
  });
}

async function runTest(
  view: SwarmView,
  problem: SwarmProblem,
  attempt: Attempt,
  against: Attempt,
  test: Test,
): Promise<Assessment> {
  const measure = ({ candidate }: Attempt) => scoreOf(problem, candidate, view.terms.data);
  let failure: string | undefined;
  try {
    for (const { candidate } of [against, attempt]) await problem.fetch?.(candidate);
    const found = await test(() =>
      measure(attempt).catch(async (error: unknown) => {
        // If the other one fails too, the cause is this machine.
        await measure(against);
        failure = toText(error);
        throw error;
      }),
    );
    if (found === undefined) {
      return { outcome: 'no-gain', reason: 'Its gain is within the noise, so it was not run again.' };
    }
    const { comparison, reference } = found;
    const score = openRuns(view, problem).rescale(against.score, reference, comparison.after);
    return { outcome: comparison.isGain ? 'confirmed' : 'no-gain', score, comparison };
  } catch (error) {
    return { outcome: failure === undefined ? 'unable' : 'invalid', reason: toText(error) };
  }
}

/** Also checks the author's score. A noisy score is false only if neither noise nor a different machine explains it. */
export async function assess(
  view: SwarmView,
  problem: SwarmProblem,
  attempt: Attempt,
  against: Attempt,
  test = measureGain,
): Promise<Assessment> {
  const measurement = await test(view, problem, attempt, against);
  const { comparison, score } = measurement;
  if (comparison === undefined || score === undefined) return measurement;
  const { before, noise, isGain, runs } = comparison;
  const isRepeatable = noise === 0 && isSameScore(before, against.score);
  if (view.terms.exact && !isRepeatable) {
    openRuns(view, problem).forget(against);
    return {
      outcome: 'unable',
      reason: `The score is not exact: ${before} here, and ${against.score} before.`,
    };
  }
  const excess = view.gain(attempt.claimed, score) / Math.abs(against.score);
  const noisyExcessMax = isGain ? Infinity : 0.3 + (10 * noise) / Math.abs(before);
  const isFalse = view.terms.exact
    ? !isSameScore(attempt.claimed, score)
    : runs >= accusingRuns && excess > (isRepeatable ? 0.1 : noisyExcessMax);
  return isFalse
    ? {
        outcome: 'false',
        score,
        reason: `It claims ${attempt.claimed}, but scores ${Number(score.toPrecision(10))}.`,
      }
    : measurement;
}
