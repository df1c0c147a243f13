/** A signal compares each new listener with all others, which is slow if thousands of calls share it. So they share one listener. */

class SharedListener {
  readonly actions = new Set<() => void>();

  readonly run = (): void => {
    for (const action of this.actions) action();
  };
}

const listeners = new WeakMap<AbortSignal, SharedListener>();

/** Runs `action` when the signal aborts, but not if it has already. Returns a function that unsubscribes. */
export function onAbort(signal: AbortSignal, action: () => void): () => void {
  const { actions, run } = listeners.getOrInsertComputed(signal, () => new SharedListener());
  if (actions.size === 0) signal.addEventListener('abort', run);
  actions.add(action);

  return () => {
    if (actions.delete(action) && actions.size === 0) signal.removeEventListener('abort', run);
  };
}
