/** Runs extraction on threads of its own, so that no file can block the agent or exhaust its memory. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import { indexing } from '../../../../node/internal.ts';
import { type Extracted, tooLargeReason } from '../../client/index.ts';
import {
  type Converters,
  type ExtractRequest,
  extractionLimits,
  extractionVersion,
  showMebibytes,
  type ToolCall,
  type ToolResult,
} from './extracted.ts';
import { listOcrLanguages, runTool } from './run-tool.ts';

const { fileBytesMax, toolTimeMsMax, memoryBytesMax } = extractionLimits;
/** The worker thread exits after this idle time, which frees its memory. */
const idleMs = 10_000;
/** A thread's resource limits do not cover buffers, so the memory of the process is polled. */
const memoryCheckMs = 100;

/** A smaller file is read sooner than a second thread starts. */
const spareBytesMin = 100_000;

interface Thread {
  readonly memoryBytesMax: number;
  worker?: Worker | undefined;
  idleTimer?: NodeJS.Timeout;
  /** The files that the thread reads or has yet to read. */
  fileCount: number;
  queue: Promise<unknown>;
}

const main: Thread = { memoryBytesMax, fileCount: 0, queue: Promise.resolve() };
/** Memory is measured for the whole process, so this thread gives up first, and leaves its file to the main one. */
const spare: Thread = { ...main, memoryBytesMax: memoryBytesMax / 2 };

/** The passages of a file. Never rejects: what cannot be read is named in `unread`. */
export function extractDocument(
  name: string,
  bytes: Uint8Array,
  {
    skipsHidden,
    masksCredentials,
    unmask,
    converters,
    encoding,
    signal,
  }: Omit<ExtractRequest, 'name' | 'bytes'> & { readonly signal?: AbortSignal } = {},
): Promise<Extracted> {
  const unreadable = (reason: string) => ({ excerpts: [], unread: [{ file: name, reason }] });
  if (bytes.length > fileBytesMax) return Promise.resolve(unreadable(tooLargeReason));
  const readOn = (thread: Thread) =>
    enqueue(thread, { name, bytes, skipsHidden, masksCredentials, unmask, converters, encoding }, signal);
  const isSpareUseful =
    main.fileCount > 0 &&
    spare.fileCount === 0 &&
    bytes.length >= spareBytesMin &&
    availableParallelism() > 1;
  return (isSpareUseful ? readOn(spare).catch(() => readOn(main)) : readOn(main)).catch((error: Error) =>
    unreadable(`could not be read: ${String(error.cause ?? error.message)}`),
  );
}

function enqueue(
  thread: Thread,
  request: ExtractRequest,
  signal: AbortSignal | undefined,
): Promise<Extracted> {
  thread.fileCount += 1;
  const extracted = thread.queue.then(() => extractOnThread(thread, request, signal));
  thread.queue = extracted
    .catch(() => endWorker(thread))
    .then(() => {
      thread.fileCount -= 1;
    });
  return thread.queue.then(() => extracted);
}

async function extractOnThread(
  thread: Thread,
  request: ExtractRequest,
  signal: AbortSignal | undefined,
): Promise<Extracted> {
  signal?.throwIfAborted();
  // At low priority, a busy machine gives the thread a tenth of a core.
  const timeMsMax = extractionLimits.timeMsMax * (indexing.isLowPriority ? 10 : 1);
  clearTimeout(thread.idleTimer);
  const program = new URL(`./extract-worker${extname(import.meta.url)}`, import.meta.url);
  thread.worker ??= new Worker(program, { env: {}, execArgv: [], workerData: indexing.isLowPriority });
  const { worker } = thread;
  const limit = new AbortController();
  const stopped = AbortSignal.any([limit.signal, ...(signal === undefined ? [] : [signal])]);
  const toolsStopped = AbortSignal.any([stopped, AbortSignal.timeout(toolTimeMsMax)]);
  const startBytes = process.memoryUsage.rss();
  /** The clock stands still while another program runs. */
  let deadlineMs = performance.now() + timeMsMax;
  let isWaiting = false;
  const watchdog = setInterval(() => {
    if (isWaiting) return;
    if (performance.now() > deadlineMs) limit.abort(`it takes more than ${timeMsMax / 1_000} s`);
    if (process.memoryUsage.rss() - startBytes > thread.memoryBytesMax) {
      limit.abort(`it needs more than ${showMebibytes(memoryBytesMax)} of memory`);
    }
  }, memoryCheckMs);
  try {
    for (let message: ExtractRequest | ToolResult = request; ;) {
      worker.postMessage(message);
      const reply: Extracted | ToolCall = (await once(worker, 'message', { signal: stopped }))[0];
      if ('excerpts' in reply) {
        worker.unref();
        thread.idleTimer = setTimeout(endWorker, idleMs, thread).unref();
        return reply;
      }
      const leftMs = deadlineMs - performance.now();
      isWaiting = true;
      message = await runTool(reply, request.converters ?? {}, toolsStopped);
      deadlineMs = performance.now() + leftMs;
      isWaiting = false;
    }
  } finally {
    clearInterval(watchdog);
  }
}

/** Changes whenever files must be read again: with a new reader, another converter or encoding, or other OCR languages. */
export function readerStamp(converters: Converters = {}, encoding?: string): string {
  const tools = createHash('sha256').update(JSON.stringify([listOcrLanguages(), converters]));
  if (encoding !== undefined) tools.update(encoding);
  return `${extractionVersion}-${tools.digest('hex').slice(0, 8)}`;
}

function endWorker(thread: Thread): void {
  void thread.worker?.terminate();
  thread.worker = undefined;
}
