/**
 * Shrinks a failing run by delta debugging, to the fewest faults, peers or actions with which it still fails.
 * @see Zeller and Hildebrandt 2002, "Simplifying and Isolating Failure-Inducing Input", algorithm ddmin
 */

export interface ShrinkInit {
  /** The maximum number of runs. Default 1,000. */
  readonly runsMax?: number;
  readonly progress?: (size: number, runs: number) => void;
}

export interface Shrunk<T> {
  /** A subset that still fails. Unless the run budget was exhausted, removing any item makes it pass. */
  readonly items: readonly T[];
  readonly runs: number;
  readonly isMinimal: boolean;
}

/**
 * Shrinks a list. `fails` runs the simulation with a sublist and returns whether the same failure occurs. It must be
 * deterministic.
 * @throws RangeError when the whole list does not fail.
 */
export function shrinkList<T>(
  items: readonly T[],
  fails: (items: readonly T[]) => boolean,
  init: ShrinkInit = {},
): Shrunk<T> {
  const runsMax = init.runsMax ?? 1000;
  let runs = 0;
  const test = (part: readonly T[]) => {
    runs++;
    return fails(part);
  };
  if (!test(items)) throw new RangeError('the input does not fail, so there is nothing to shrink');
  if (test([])) return { items: [], runs, isMinimal: true };
  let current = items;
  let partCount = 2;
  while (current.length >= 2 && runs < runsMax) {
    const smaller = findSmaller(current, partCount, (part) => runs < runsMax && test(part));
    if (smaller !== undefined) {
      partCount = smaller.isComplement ? Math.max(partCount - 1, 2) : 2;
      current = smaller.part;
      init.progress?.(current.length, runs);
    } else if (partCount >= current.length) return { items: current, runs, isMinimal: runs < runsMax };
    else partCount = Math.min(partCount * 2, current.length);
  }
  return { items: current, runs, isMinimal: current.length < 2 };
}

/** Returns a chunk, or the complement of a chunk, that still fails. */
function findSmaller<T>(
  items: readonly T[],
  partCount: number,
  test: (part: readonly T[]) => boolean,
): { part: readonly T[]; isComplement: boolean } | undefined {
  const bound = (i: number) => Math.floor((i * items.length) / partCount);
  for (let i = 0; i < partCount; i++) {
    const part = items.slice(bound(i), bound(i + 1));
    if (part.length < items.length && test(part)) return { part, isComplement: false };
  }
  if (partCount === 2) return undefined;
  for (let i = 0; i < partCount; i++) {
    const rest = [...items.slice(0, bound(i)), ...items.slice(bound(i + 1))];
    if (test(rest)) return { part: rest, isComplement: true };
  }
  return undefined;
}

/**
 * Finds by bisection a number in [low, high] that fails. It is the smallest one if failure is monotonic. `high` must
 * fail.
 */
export function shrinkNumber(low: number, high: number, fails: (value: number) => boolean): number {
  let from = low;
  let to = high;
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    if (fails(middle)) to = middle;
    else from = middle + 1;
  }
  return to;
}
