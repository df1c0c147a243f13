/** Runs extraction on a thread of its own, so that no file can block the agent or exhaust its memory. */
import { once } from 'node:events';
import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import { type Extracted, tooLargeReason } from '../../../client/documents/index.ts';
import { type ExtractRequest, extractionLimits, showMebibytes } from './extracted.ts';

const { fileBytesMax, timeMsMax, memoryBytesMax } = extractionLimits;
/** The worker thread exits after this idle time, which frees its memory. */
const idleMs = 10_000;
/** A thread's resource limits do not cover buffers, so the memory of the process is polled. */
const memoryCheckMs = 100;

let worker: Worker | undefined;
let idleTimer: NodeJS.Timeout | undefined;
let queue: Promise<unknown> = Promise.resolve();

/** The passages of a file. Never rejects: what cannot be read is named in `unread`. */
export function extractDocument(
  name: string,
  bytes: Uint8Array,
  { skipsHidden }: Pick<ExtractRequest, 'skipsHidden'> = {},
): Promise<Extracted> {
  const unreadable = (reason: string) => ({ excerpts: [], unread: [{ file: name, reason }] });
  if (bytes.length > fileBytesMax) return Promise.resolve(unreadable(tooLargeReason));
  const extracted = queue
    .then(() => extractOnThread({ name, bytes, skipsHidden }))
    .catch((error: Error) => {
      endWorker();
      return unreadable(`could not be read: ${String(error.cause ?? error.message)}`);
    });
  queue = extracted.then(() => undefined);
  return extracted;
}

async function extractOnThread(request: ExtractRequest): Promise<Extracted> {
  clearTimeout(idleTimer);
  const program = new URL(`./extract-worker${extname(import.meta.url)}`, import.meta.url);
  worker ??= new Worker(program, { env: {}, execArgv: [] });
  const limit = new AbortController();
  const [startMs, startBytes] = [performance.now(), process.memoryUsage.rss()];
  const watchdog = setInterval(() => {
    if (performance.now() - startMs > timeMsMax) limit.abort(`it takes more than ${timeMsMax / 1_000} s`);
    if (process.memoryUsage.rss() - startBytes > memoryBytesMax)
      limit.abort(`it needs more than ${showMebibytes(memoryBytesMax)} of memory`);
  }, memoryCheckMs);
  try {
    worker.postMessage(request);
    const [extracted] = await once(worker, 'message', { signal: limit.signal });
    worker.unref();
    idleTimer = setTimeout(endWorker, idleMs).unref();
    return extracted;
  } finally {
    clearInterval(watchdog);
  }
}

function endWorker(): void {
  void worker?.terminate();
  worker = undefined;
}
