/** The scorer's runs on this machine. A member keeps them, so that one run is enough to place a new attempt. */
import { waitFor } from '../../../client/internal.ts';
import { medianOf, spreadOf, sumSquares } from './compare.ts';
import type { Attempt, SwarmView } from './swarm-view.ts';
import type { ScoreContext, SwarmProblem } from './types.ts';

const keptMax = 12;
/** A smaller difference in speed is not told from noise. */
const speedShareMin = 0.1;
/** A maximized score may be no rate at all, so only a change by this factor counts as one of the machine's load. */
const rateFactorMin = 1.5;
/** Three runs can overstate the noise badly. A gain of this share is worth a second look in any case. */
const marginShareMax = 0.07;

/** @throws the reason of `signal` at once, even if the scorer ignores it */
export async function scoreOf(
  problem: Pick<SwarmProblem, 'score'>,
  candidate: unknown,
  data: unknown,
  context: ScoreContext = {},
): Promise<number> {
  context.signal?.throwIfAborted();
  const score = await waitFor<number>({ signal: context.signal }, (resolve, reject) => {
    (async () => problem.score(structuredClone(candidate), data, context))().then(resolve, reject);
    return [];
  });
  if (!Number.isFinite(score)) throw new Error(`The score is ${String(score)}, not a finite number.`);
  return score;
}

/** A single run that gains less than this on `runs` is not worth another. */
export const marginOf = (runs: readonly number[]) =>
  Math.min(1.25 * spreadOf(runs), marginShareMax * Math.abs(medianOf(runs)));

const mayBeTime = ({ terms }: SwarmView) => !terms.exact && terms.timing !== false;

/** Whether noise cannot explain the distance between `score` and `runs`. */
export function isFar({ terms }: SwarmView, runs: readonly number[], score: number): boolean {
  const median = medianOf(runs);
  if (terms.goal === 'minimize' && Math.abs(Math.log2(score / median)) > 1) return true;
  // A rate has no runs as far off as a time has, so the plain deviation is safe too.
  const deviation =
    terms.goal === 'maximize' ? Math.sqrt(sumSquares(runs) / Math.max(1, runs.length - 1)) : 0;
  return (
    Math.abs(score - median) > Math.max(3 * spreadOf(runs), 3 * deviation, speedShareMin * Math.abs(median))
  );
}

const opened = new WeakMap<SwarmView, WeakMap<SwarmProblem, ReturnType<typeof createRuns>>>();

/** The workers and the verifier of one member share these. */
export function openRuns(view: SwarmView, problem: SwarmProblem) {
  const byProblem = opened.get(view) ?? new WeakMap();
  const runs: ReturnType<typeof createRuns> = byProblem.get(problem) ?? createRuns(view, problem);
  opened.set(view, byProblem.set(problem, runs));
  return runs;
}

function createRuns(view: SwarmView, problem: SwarmProblem) {
  let known = new WeakMap<Attempt, { readonly scores: readonly number[]; readonly at: number }>();
  const filling = new WeakMap<Attempt, Promise<unknown>>();
  let count = 0;
  /** This machine has measured the search's start score, and has kept its speed since. */
  let isOnScale = false;
  const of = (attempt: Attempt) => known.get(attempt)?.scores ?? [];

  function add(attempt: Attempt, ...scores: readonly number[]): void {
    count += scores.length;
    known.set(attempt, { scores: [...of(attempt), ...scores].slice(-keptMax), at: count });
  }

  async function run(attempt: Attempt, signal?: AbortSignal): Promise<number> {
    const score = await scoreOf(problem, attempt.candidate, view.terms.data, { signal });
    add(attempt, score);
    return score;
  }

  /** Runs an attempt until it has `wanted` scores. Workers that ask together share the runs. */
  function fill(attempt: Attempt, signal?: AbortSignal, wanted = view.terms.exact ? 1 : 3) {
    if (of(attempt).length >= wanted) return Promise.resolve(of(attempt));
    const filled = Promise.allSettled([filling.get(attempt)]).then(async () => {
      while (of(attempt).length < wanted) await run(attempt, signal);
      return of(attempt);
    });
    filling.set(attempt, filled);
    return filled;
  }

  /** Like `fill`. For a time whose last run lies `ageMax` runs back, it also notices a change of the machine's load. */
  async function refresh(attempt: Attempt, ageMax: number, signal?: AbortSignal) {
    const earlier = await fill(attempt, signal);
    if (!mayBeTime(view) || count - (known.get(attempt)?.at ?? count) < ageMax) return earlier;
    const fresh: number[] = [];
    const sideOf = (score: number) => Math.sign(score - medianOf(earlier));
    // A higher score may have a maximum, which a needless conversion would exceed.
    while (fresh.length < (view.terms.goal === 'maximize' ? 5 : 3)) {
      const score = await run(attempt, signal);
      fresh.push(score);
      if (!isFar(view, earlier, score) || sideOf(score) !== sideOf(fresh[0]!)) return of(attempt);
    }
    // The earlier runs may have been close together by chance.
    const isSlight = Math.abs(Math.log(medianOf(fresh) / medianOf(earlier))) < Math.log(rateFactorMin);
    if (!isFar(view, fresh, medianOf(earlier)) || (view.terms.goal === 'maximize' && isSlight)) {
      return of(attempt);
    }
    known = new WeakMap();
    isOnScale = false;
    add(attempt, ...fresh);
    return fresh;
  }

  /** Converts a time to the search's scale, if this machine's `runs` of an attempt show another speed than its `level`. */
  function rescale(level: number, runs: readonly number[], score: number): number {
    if (isOnScale || !mayBeTime(view) || !isFar(view, runs, level)) return score;
    const before = medianOf(runs);
    const haveSameSign = level / before > 0 && score / before > 0 && before !== 0;
    return haveSameSign ? (level * score) / before : level + score - before;
  }

  function addStart(scores: readonly number[]): void {
    add(view.start, ...scores);
    isOnScale = scores.length > 0 && !isFar(view, scores, view.start.score);
  }

  return {
    rescale,
    addStart,
    count: () => count,
    of,
    add,
    run,
    fill,
    refresh,
    forget: (attempt: Attempt) => known.delete(attempt),
  };
}
