/** Node runs a tick from a microtask after all other microtasks. A browser has only timers for that, and throttles them. */
export function afterMicrotasks(action: () => void): void {
  queueMicrotask(() => (globalThis.process?.nextTick ?? queueMicrotask)(action));
}
