/**
 * Aggregates agents' numeric opinions by DeGroot learning. In each round every agent adopts the mean of all opinions,
 * weighted by confidence and trust. With positive weights this converges to one value.
 *
 * @see DeGroot, "Reaching a Consensus", JASA 1974
 */
import type { Did } from '../../protocol/brand.ts';
import { compareText } from '../../protocol/bytes.ts';

export interface BeliefOpinion {
  readonly author: Did;
  readonly value: number;
  /** 0 to 1. */
  readonly confidence: number;
}

export interface Belief {
  readonly value: number;
  /** The largest remaining difference between two agents' values. */
  readonly spread: number;
  readonly roundCount: number;
  /** Each author's weight in the result. The shares sum to 1. */
  readonly influence: readonly { readonly author: Did; readonly share: number }[];
}

const roundsMax = 1_000;
const enough = 1e-9;

/**
 * Returns the consensus value, or `undefined` without opinions. `trust(a, b)` ≥ 0 is the weight that `a` gives `b`,
 * default 1.
 */
export function aggregateBelief(
  opinions: readonly BeliefOpinion[],
  trust: (from: Did, to: Did) => number = () => 1,
): Belief | undefined {
  if (opinions.length === 0) return undefined;
  const sorted = [...opinions].sort((a, b) => compareText(a.author, b.author));
  const weights = sorted.map((from) => rowOf(from, sorted, trust));
  let values = sorted.map((opinion) => opinion.value);
  let influence: number[][] = sorted.map((_, i) => sorted.map((__, j) => (i === j ? 1 : 0)));
  let roundCount = 0;
  while (roundCount < roundsMax && spreadOf(values) > enough) {
    values = weights.map((row) => row.reduce((sum, weight, j) => sum + weight * values[j]!, 0));
    influence = weights.map((row) =>
      sorted.map((_, k) => row.reduce((sum, w, j) => sum + w * influence[j]![k]!, 0)),
    );
    roundCount += 1;
  }
  const mean = (list: readonly number[]) => list.reduce((sum, value) => sum + value, 0) / list.length;
  return {
    value: mean(values),
    spread: spreadOf(values),
    roundCount,
    influence: sorted.map((opinion, k) => ({
      author: opinion.author,
      share: mean(influence.map((row) => row[k]!)),
    })),
  };
}

/** Returns one agent's normalized weights for all opinions. Its weight for itself is based on its own confidence. */
function rowOf(
  from: BeliefOpinion,
  all: readonly BeliefOpinion[],
  trust: (from: Did, to: Did) => number,
): number[] {
  const raw = all.map((to) => {
    const weight = to.author === from.author ? 1 : Math.max(0, trust(from.author, to.author));
    return weight * Math.max(to.confidence, 1e-6);
  });
  const sum = raw.reduce((total, weight) => total + weight, 0);
  return raw.map((weight) => weight / sum);
}

function spreadOf(values: readonly number[]): number {
  return Math.max(...values) - Math.min(...values);
}
