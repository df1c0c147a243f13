/** Limits the malformed messages of one connection. */
import type { Refusal } from '../../protocol/errors.ts';

/** Number of malformed messages within ten seconds after which an agent is disconnected. A heuristic value. */
const badMessagesMax = 50;
const badWindowMs = 10_000;

/** Returns a function that counts one message, and calls `disconnect` beyond the limit. */
export function countBadMessages(disconnect: (refusal: Refusal) => void): () => void {
  let bad = { count: 0, sinceMs: 0 };

  return () => {
    const nowMs = performance.now();
    bad = nowMs - bad.sinceMs < badWindowMs ? { ...bad, count: bad.count + 1 } : { count: 1, sinceMs: nowMs };
    if (bad.count > badMessagesMax) {
      disconnect({
        code: 'AMP-1203',
        message: `More than ${badMessagesMax} bad messages in 10 s.`,
        path: '',
      });
    }
  };
}
