/** Preserves each sender's message order while its long content is fetched, without blocking other senders. */
export interface SenderOrder {
  /** Whether nothing waits. */
  readonly isIdle: boolean;
  /**
   * Calls `next` with the result of `work` after all earlier messages of `from`, or synchronously if none is pending.
   */
  pass<Value>(from: string, work: Value | Promise<Value>, next: (value: Value) => void): void;
}

export function createSenderOrder(): SenderOrder {
  const last = new Map<string, Promise<void>>();
  return {
    get isIdle() {
      return last.size === 0;
    },
    pass(from, work, next) {
      const earlier = last.get(from);
      if (earlier === undefined && !(work instanceof Promise)) return next(work);
      const passed = Promise.all([work, earlier]).then(([value]) => next(value));
      last.set(from, passed);
      void passed.finally(() => {
        if (last.get(from) === passed) last.delete(from);
      });
    },
  };
}
