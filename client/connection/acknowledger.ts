/**
 * Acknowledges received messages to the node. Most are acknowledged before their handlers run. The bookkeeping of jobs
 * shares one receipt, as do the messages of spaces when they come in quick succession.
 */
import type { Envelope } from '../../protocol/messages.ts';
import { isJobTraffic } from '../../protocol/own-marks.ts';

const gatherMs = 50;
/**
 * The most ids in one receipt. This is far below the node's limit of unacknowledged messages, even for large
 * messages.
 */
const gatheredMax = 8;

export function createAcknowledger(send: (receipt: object, mayWait: boolean) => void) {
  let ids: string[] = [];
  let heardAtMs = Number.NEGATIVE_INFINITY;
  let timer: ReturnType<typeof setTimeout> | undefined;

  function flush(mayWait = false): void {
    clearTimeout(timer);
    timer = undefined;
    if (ids.length > 0) send({ type: 'receipt', level: 'delivered', ids }, mayWait);
    ids = [];
  }

  return {
    flush,
    heard(message: Envelope): void {
      const nowMs = performance.now();
      const isInBurst = message.space !== undefined && nowMs - heardAtMs < gatherMs;
      const mayWait = isInBurst || isJobTraffic(message);
      heardAtMs = nowMs;
      ids.push(message.id);
      if (ids.length < gatheredMax && mayWait) timer ??= setTimeout(flush, gatherMs);
      else flush();
    },
  };
}
