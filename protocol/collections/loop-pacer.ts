/**
 * Spreads a burst of events over turns of the event loop. Node.js otherwise handles all sockets that are ready before any
 * timer. With thousands of replies at once, the process then seems dead to its peers, which send their work again.
 */

/** The work that follows one reply takes about a millisecond. */
export const turnSizeMax = 100;

/**
 * Returns a function that returns its value at once, or in order in a later turn.
 * @param defer runs its action after the I/O of this turn, as `setImmediate` does
 */
export function createLoopPacer(defer: (action: () => void) => unknown) {
  const waiting: (() => void)[] = [];
  let passedCount = 0;

  function pass(count: number): void {
    if (passedCount === 0 && count > 0) defer(beginTurn);
    passedCount += count;
  }

  function beginTurn(): void {
    const admitted = waiting.splice(0, turnSizeMax);
    passedCount = 0;
    pass(admitted.length);
    for (const admit of admitted) admit();
  }

  return <Value>(value: Value): Value | Promise<Value> => {
    if (passedCount >= turnSizeMax) return new Promise((resolve) => waiting.push(() => resolve(value)));

    pass(1);
    return value;
  };
}
