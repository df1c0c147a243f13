/** How a worker chooses its parent and its direction from the traces (stigmergy). */
import type { Trail } from './types.ts';

export interface ParentOption extends Trail {
  readonly score: number;
  readonly isVerified: boolean;
}

/** Gets the best attempts, the best first, and returns the index of the one to build on. It must be pure. */
export type ParentRule = (options: readonly ParentOption[], random: () => number) => number;

/** Each rank is this much less attractive than the one before. */
const rankFactor = 0.02;
/** With this many recent attempts for each improvement, a parent is half as attractive. */
const stallCount = 40;

/** Prefers the best parent, and turns to the next best as attempts on that parent fail. */
export const chooseParent: ParentRule = (options, random) => {
  const drawn = drawIndex(
    options.map(
      ({ tried, improved }, rank) => rankFactor ** rank / (1 + (tried / (1 + improved) / stallCount) ** 2),
    ),
    random,
  );
  return options[0]?.tried === 0 ? 0 : drawn;
};

/** Prefers untried directions, and then those that improved. The constants were tuned on the TSPLIB tours a280, rd400 and d493. */
export function chooseDirection(trails: readonly Trail[], random: () => number): number {
  return drawIndex(
    trails.map(({ tried, improved }) => ((0.2 + improved / 2) / (0.2 + tried)) ** 4),
    random,
  );
}

/** Draws an index with a probability that is proportional to its weight. */
export function drawIndex(weights: readonly number[], random: () => number): number {
  let left = random() * weights.reduce((sum, weight) => sum + weight, 0);
  for (const [at, weight] of weights.entries()) {
    left -= weight;
    if (left < 0) return at;
  }
  return 0;
}
