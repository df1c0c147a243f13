/**
 * Batches operations on many tasks into few requests, sent one at a time and in order, each up to the message size
 * limit.
 */
import { utf8 } from '../../protocol/bytes.ts';
import { queueLimits } from '../../protocol/queue/requests.ts';

const bytesMax = 180 * 1024;
/** A message holds 10,000 keys and list items, so each counts as this many bytes. */
const itemBytes = 20;

interface Waiting<Part, Answer> {
  readonly part: Part;
  readonly bytes: number;
  readonly answer: PromiseWithResolvers<Answer>;
}

/** Creates a batching function. `send` must return one result per item, in order. */
export function createBatches<Part, Answer>(
  send: (parts: Part[]) => Promise<{ readonly items: readonly Answer[] }>,
): (part: Part) => Promise<Answer> {
  const waiting: Waiting<Part, Answer>[] = [];
  let isSending = false;

  async function sendAll(): Promise<void> {
    while (waiting.length > 0) {
      let bytes = 0;
      const beyond = waiting.findIndex((entry, at) => {
        bytes += entry.bytes;
        return at > 0 && (at >= queueLimits.batchMax || bytes > bytesMax);
      });
      const batch = waiting.splice(0, beyond < 0 ? waiting.length : beyond);
      try {
        const { items } = await send(batch.map(({ part }) => part));
        for (const [at, { answer }] of batch.entries()) answer.resolve(items[at]!);
      } catch (error) {
        // Fail the waiting items too, to preserve order.
        for (const { answer } of [...batch, ...waiting.splice(0)]) answer.reject(error);
      }
    }
    isSending = false;
  }

  return (part) => {
    const text = JSON.stringify(part);
    const answer = Promise.withResolvers<Answer>();
    waiting.push({
      part,
      answer,
      bytes: Math.max(utf8(text).length, itemBytes * text.split(/[,[{]/).length),
    });
    if (!isSending) queueMicrotask(() => void sendAll());
    isSending = true;
    return answer.promise;
  };
}
