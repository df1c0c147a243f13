/** What a wait of a method of `self` does to the handler's slot, and what it records in the handler's scope. */
import type { Scope } from './handler-scope.ts';

/** By what a handler waits for: what happens to its slot, and whether the wait ends a reply that is not wanted. */
const waits = {
  time: { place: undefined, isCostly: false },
  llm: { place: undefined, isCostly: true },
  work: { place: 'freeDuring', isCostly: false },
  offers: { place: 'lendDuring', isCostly: false },
  person: { place: 'freeDuring', isCostly: true },
} as const;

/** Wraps each wait of a method of `self`. */
export async function waitIn<Value>(
  scope: Scope | undefined,
  kind: keyof typeof waits,
  wait: () => Promise<Value>,
): Promise<Value> {
  if (scope === undefined) return wait();
  const { life } = scope;
  const { isCostly } = waits[kind];
  // A batch finds its own concurrency, which a default must not cap.
  const isFreeing = kind === 'llm' && scope.place?.isOfBatch && !scope.place.isChosen;
  const place = isFreeing ? 'freeDuring' : waits[kind].place;
  const isAsking = kind !== 'time';

  life.waitCount++;
  life.hasAskedOthers ||= isAsking;
  if (isAsking) life.askingCount = (life.askingCount ?? 0) + 1;
  life.hasHadCost ||= isCostly;
  if (isAsking) life.lastFailure = undefined;
  if (isCostly) scope.onCost?.(wait, true);
  try {
    return await ((place && scope.place?.[place]?.(wait)) ?? wait());
  } catch (error) {
    life.hasFailedWait ||= isAsking;
    if (isAsking) life.lastFailure = error;
    throw error;
  } finally {
    life.waitCount--;
    if (isAsking) {
      life.askingCount!--;
      life.answeredAtMs = Date.now();
    }
    if (isCostly) scope.onCost?.(wait, false);
  }
}

/** Frees the handler's slot, until the returned function has regained it. */
export function freePlace(scope: Scope): () => Promise<void> {
  const wait = Promise.withResolvers<void>();
  const regained = waitIn(scope, 'work', () => wait.promise);

  return () => {
    wait.resolve();
    return regained;
  };
}
