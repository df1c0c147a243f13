/** The per-agent rate limit on messages and bytes read from its socket. */

export interface ReadBudgetInit {
  readonly messagesPerSecondMax: number;
  readonly bytesPerSecondMax: number;
}

/** Creates token buckets for messages and bytes, each with a burst of one second's worth. */
export function createReadBudget(init: ReadBudgetInit) {
  let messages = init.messagesPerSecondMax;
  let bytes = init.bytesPerSecondMax;
  let atMs = performance.now();
  let warnedAtMs = Number.NEGATIVE_INFINITY;
  return {
    /** Charges one message. Returns how many ms to wait before reading more, or 0 if within the limit. */
    spend(size: number): number {
      const nowMs = performance.now();
      const share = (nowMs - atMs) / 1_000;
      atMs = nowMs;
      messages = Math.min(init.messagesPerSecondMax, messages + share * init.messagesPerSecondMax) - 1;
      bytes = Math.min(init.bytesPerSecondMax, bytes + share * init.bytesPerSecondMax) - size;
      const short = Math.max(-messages / init.messagesPerSecondMax, -bytes / init.bytesPerSecondMax);
      return short > 0 ? short * 1_000 : 0;
    },
    /** Returns whether to warn the agent now, which is true at most once in ten seconds. */
    shouldWarn(): boolean {
      const nowMs = performance.now();
      if (nowMs - warnedAtMs < 10_000) return false;
      warnedAtMs = nowMs;
      return true;
    },
  };
}
