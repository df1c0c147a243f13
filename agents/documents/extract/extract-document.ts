/** Runs extraction on a thread of its own, so that no file can block the agent or exhaust its memory. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import { type Extracted, tooLargeReason } from '../../../client/documents/index.ts';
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

const { fileBytesMax, timeMsMax, toolTimeMsMax, memoryBytesMax } = extractionLimits;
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
  {
    skipsHidden,
    converters,
    signal,
  }: Omit<ExtractRequest, 'name' | 'bytes'> & { readonly signal?: AbortSignal } = {},
): Promise<Extracted> {
  const unreadable = (reason: string) => ({ excerpts: [], unread: [{ file: name, reason }] });
  if (bytes.length > fileBytesMax) return Promise.resolve(unreadable(tooLargeReason));
  const extracted = queue
    .then(() => extractOnThread({ name, bytes, skipsHidden, converters }, signal))
    .catch((error: Error) => {
      endWorker();
      return unreadable(`could not be read: ${String(error.cause ?? error.message)}`);
    });
  queue = extracted.then(() => undefined);
  return extracted;
}

async function extractOnThread(request: ExtractRequest, signal: AbortSignal | undefined): Promise<Extracted> {
  signal?.throwIfAborted();
  clearTimeout(idleTimer);
  const program = new URL(`./extract-worker${extname(import.meta.url)}`, import.meta.url);
  worker ??= new Worker(program, { env: {}, execArgv: [] });
  const limit = new AbortController();
  const stopped = AbortSignal.any([limit.signal, ...(signal === undefined ? [] : [signal])]);
  const toolsStopped = AbortSignal.any([stopped, AbortSignal.timeout(toolTimeMsMax)]);
  const startBytes = process.memoryUsage.rss();
  /** The clock stands still while another program runs. */
  let [deadlineMs, isWaiting] = [performance.now() + timeMsMax, false];
  const watchdog = setInterval(() => {
    if (isWaiting) return;
    if (performance.now() > deadlineMs) limit.abort(`it takes more than ${timeMsMax / 1_000} s`);
    if (process.memoryUsage.rss() - startBytes > memoryBytesMax)
      limit.abort(`it needs more than ${showMebibytes(memoryBytesMax)} of memory`);
  }, memoryCheckMs);
  try {
    for (let message: ExtractRequest | ToolResult = request; ; ) {
      worker.postMessage(message);
      const reply: Extracted | ToolCall = (await once(worker, 'message', { signal: stopped }))[0];
      if ('excerpts' in reply) {
        worker.unref();
        idleTimer = setTimeout(endWorker, idleMs).unref();
        return reply;
      }
      const leftMs = deadlineMs - performance.now();
      isWaiting = true;
      message = await runTool(reply, request.converters ?? {}, toolsStopped);
      [deadlineMs, isWaiting] = [performance.now() + leftMs, false];
    }
  } finally {
    clearInterval(watchdog);
  }
}

/** Changes whenever files must be read again: with a new reader, another converter, or other OCR languages. */
export function readerStamp(converters: Converters = {}): string {
  const tools = createHash('sha256').update(JSON.stringify([listOcrLanguages(), converters]));
  return `${extractionVersion}-${tools.digest('hex').slice(0, 8)}`;
}

function endWorker(): void {
  void worker?.terminate();
  worker = undefined;
}
