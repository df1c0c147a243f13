/** Gives a source a thread of its own, so that a long scan blocks no other source in the process. */
import { once } from 'node:events';
import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import type { OperationReply, OperationRequest } from '../../../protocol/sources/index.ts';
import type { Order } from './order.ts';
import type { Found, ScanOrder } from './scan-inputs.ts';

/** The thread ends after this idle time, which frees its memory. */
const idleMs = 30_000;
/** A scan that has not ended this long after its deadline is stuck, as on a dead network drive. */
const graceMs = 5_000;
const resourceLimits = { maxOldGenerationSizeMb: 512, maxYoungGenerationSizeMb: 16 };

export type Scanner = ReturnType<typeof openScanner>;

export function openScanner() {
  let worker: Worker | undefined;
  let idleTimer: NodeJS.Timeout | undefined;
  let queue: Promise<unknown> = Promise.resolve();

  function close(): void {
    clearTimeout(idleTimer);
    void worker?.terminate();
    worker = undefined;
  }

  async function scanOnThread<Reply>(order: Order<unknown>): Promise<Reply> {
    clearTimeout(idleTimer);
    const program = new URL(`./scan-worker${extname(import.meta.url)}`, import.meta.url);
    // It gets none of the service's secrets. Readers find programs such as git.
    const { PATH = '', HOME = '' } = process.env;
    worker ??= new Worker(program, { env: { PATH, HOME }, execArgv: [], resourceLimits });
    const signal = AbortSignal.timeout(Math.max(0, order.deadlineAtMs - Date.now()) + graceMs);
    try {
      worker.postMessage(order);
      const [reply] = await once(worker, 'message', { signal });
      worker?.unref();
      idleTimer = setTimeout(close, idleMs).unref();
      return reply;
    } catch (cause) {
      close();
      throw signal.aborted ? new Error('reading its records took too long', { cause }) : cause;
    }
  }

  /** Orders run one at a time. */
  function enqueue<Reply>(order: Order<unknown>): Promise<Reply> {
    const reply = queue.then(() => scanOnThread<Reply>(order));
    queue = Promise.allSettled([reply]);
    return reply;
  }

  return {
    scan: async (order: ScanOrder): Promise<Found> =>
      order.inputs.length === 0 ? { records: [], read: [], gaps: order.gaps ?? [] } : enqueue(order),
    operate: (order: Order<OperationRequest> & { readonly cursorKey: Uint8Array }) =>
      enqueue<OperationReply>(order),
    close,
  };
}
