/** Tells the node which letters have arrived: at once, but for express letters in quick succession, which share a receipt. */
import type { Envelope } from '../../protocol/messages.ts';
import { isExpress } from '../../protocol/own-marks.ts';

const gatherMs = 50;
/** Far below what a node hands out unacknowledged, also when the letters are long. */
const gatheredMax = 8;

export function createAcknowledger(send: (receipt: object) => void) {
  let ids: string[] = [];
  let heardAtMs = Number.NEGATIVE_INFINITY;
  let timer: ReturnType<typeof setTimeout> | undefined;

  function flush(): void {
    clearTimeout(timer);
    timer = undefined;
    if (ids.length > 0) send({ type: 'receipt', level: 'delivered', ids });
    ids = [];
  }

  return {
    flush,
    heard(message: Envelope): void {
      const nowMs = performance.now();
      const mayWait = isExpress(message) && nowMs - heardAtMs < gatherMs;
      heardAtMs = nowMs;
      if (ids.push(message.id) < gatheredMax && mayWait) timer ??= setTimeout(flush, gatherMs);
      else flush();
    },
  };
}
