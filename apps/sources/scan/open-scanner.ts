/** A source's access to the scanner thread, which all sources of this process share. */
import { tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { indexing } from '../../../node/internal.ts';
import type { OperationReply, OperationRequest } from '../../../protocol/sources/index.ts';
import { cpuBudget } from './cpu-budget.ts';
import type { Order } from './order.ts';
import type { Found, ScanOrder } from './scan-inputs.ts';
import { ScanScheduler } from './scan-scheduler.ts';

const resourceLimits = { maxOldGenerationSizeMb: 512, maxYoungGenerationSizeMb: 16 };

const scheduler = new ScanScheduler(startScanWorker, cpuBudget);

export type Scanner = ReturnType<typeof openScanner>;

export function openScanner() {
  const stopped = new AbortController();
  let queue: Promise<unknown> = Promise.resolve();

  /** The orders of one source run one at a time. */
  function enqueue<Reply>(order: Order<unknown>): Promise<Reply> {
    const reply = queue.then(() => scheduler.run(order, stopped.signal) as Promise<Reply>);
    queue = Promise.allSettled([reply]);
    return reply;
  }

  return {
    scan: async (order: ScanOrder): Promise<Found> =>
      order.inputs.length === 0 ? { records: [], read: [], gaps: order.gaps ?? [] } : enqueue(order),
    operate: (order: Order<OperationRequest> & { readonly cursorKey: Uint8Array }) =>
      enqueue<OperationReply>(order),
    close(): void {
      stopped.abort();
      scheduler.endIdleThreads();
    },
  };
}

export function startScanWorker(): Worker {
  // The worker gets none of the service's secrets. Readers find programs such as git.
  const { NODE_COMPILE_CACHE = join(tmpdir(), 'node-compile-cache'), PATH = '', HOME = '' } = process.env;
  return new Worker(new URL(`./scan-worker${extname(import.meta.url)}`, import.meta.url), {
    env: { NODE_COMPILE_CACHE, PATH, HOME },
    execArgv: [],
    resourceLimits,
    workerData: { isLowPriority: indexing.isLowPriority },
  });
}
