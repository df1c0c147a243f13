/** Waits for the ends of many tasks with few requests. */
import { queueLimits } from '../../protocol/queue/requests.ts';
import type { TaskEnded } from '../../protocol/queue/task-record.ts';
import type { QueueLink } from './queue-link.ts';

interface Wanted extends PromiseWithResolvers<TaskEnded> {
  readonly id: string;
  readonly signal: AbortSignal | undefined;
}

export function createEndWaiter(link: QueueLink): (id: string, signal?: AbortSignal) => Promise<TaskEnded> {
  const fresh: Wanted[] = [];

  async function poll(all: readonly Wanted[]): Promise<void> {
    try {
      for (let open = all; open.length > 0;) {
        const said = { ids: open.map(({ id }) => id), waitMs: queueLimits.waitMsMax };
        const ended = new Map(
          (await link.call<TaskEnded>('results', said)).items.map((item) => [item.id, item]),
        );
        for (const { id, resolve } of open) if (ended.has(id)) resolve(ended.get(id)!);
        open = open.filter(({ id, signal }) => !ended.has(id) && signal?.aborted !== true);
      }
    } catch (error) {
      for (const { reject } of all) reject(error);
    }
  }

  function pollFresh(): void {
    while (fresh.length > 0) void poll(fresh.splice(0, queueLimits.batchMax));
  }

  return async (id, signal) => {
    signal?.throwIfAborted();
    const wanted = { id, signal, ...Promise.withResolvers<TaskEnded>() };
    const leave = (): void => wanted.reject(signal?.reason);
    signal?.addEventListener('abort', leave);
    fresh.push(wanted);
    if (fresh.length === 1) queueMicrotask(pollFresh);
    return wanted.promise.finally(() => signal?.removeEventListener('abort', leave));
  };
}
