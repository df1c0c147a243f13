/** The loop of batches, of `self.map` and of a workflow's `each`. */

export interface MapInit<Input = unknown> {
  /** The calls that run at once. @default 16 */
  readonly concurrency?: number;
  /** For a skill with `state`: the key of each input's call. */
  readonly key?: (input: Input, index: number) => string;
  /** For each call. @default 60,000 */
  readonly timeoutMs?: number;
  /** Aborting it cancels the running calls, and `map` throws. */
  readonly signal?: AbortSignal;
}

export interface RunEachInit {
  readonly concurrency: number;
  /** Asked before each item, and again whenever one ends. The loop stops if it is false while nothing runs. */
  readonly canStart?: () => boolean;
}

/**
 * Starts `act` for the items in their order, and resolves when all that have started have ended. After the first error,
 * no further item starts, and that error is thrown. An item that only waits can call `freeSlot` to let the next one start.
 */
export async function runEach<Item>(
  items: Iterable<Item> | AsyncIterable<Item>,
  { concurrency, canStart = () => true }: RunEachInit,
  act: (item: Item, freeSlot: () => void) => Promise<unknown>,
): Promise<void> {
  const errors: unknown[] = [];
  let runningCount = 0;
  let slotCount = 0;
  let wake = (): void => undefined;
  const nextChange = () => new Promise<void>((resolve) => (wake = resolve));

  async function run(item: Item): Promise<void> {
    let hasSlot = true;
    function freeSlot(): void {
      if (hasSlot) slotCount -= 1;
      hasSlot = false;
      wake();
    }

    runningCount += 1;
    slotCount += 1;
    try {
      await act(item, freeSlot);
    } catch (error) {
      errors.push(error);
    } finally {
      runningCount -= 1;
      freeSlot();
    }
  }

  const isOpen = () => errors.length === 0 && slotCount < concurrency && canStart();
  try {
    for await (const item of items) {
      while (runningCount > 0 && !isOpen()) await nextChange();
      if (!isOpen()) break;
      void run(item);
    }
  } finally {
    while (runningCount > 0) await nextChange();
  }
  if (errors.length > 0) throw errors[0];
}
