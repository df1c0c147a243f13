/**
 * Runs LLM-written code in QuickJS (WebAssembly), without file or network access. It uses a separate thread, so that
 * the agent stays responsive and can always terminate it.
 */
import { on } from 'node:events';
import { extname } from 'node:path';
import { MessageChannel, Worker } from 'node:worker_threads';
import type { Sandbox } from '../agent/index.ts';
import type { SandboxStart, SandboxWord } from './sandbox-worker.ts';

/** The limits allow filtering a few megabytes of data. Time spent waiting for tools is not counted. */
export const sandboxLimits = { memoryBytes: 128 * 2 ** 20, timeMs: 10_000, callCount: 1_000 };

/** @throws Error with what the program threw, or the limit that it met */
export async function runInSandbox(
  { code, tools, call, signal }: Parameters<Sandbox>[0],
  limits = sandboxLimits,
): Promise<string> {
  const { port1: toWorker, port2: results } = new MessageChannel();
  const bell = new Int32Array(new SharedArrayBuffer(4));
  const workerData: SandboxStart = { code, tools, results, bell, memoryBytes: limits.memoryBytes };
  const program = new URL(`./sandbox-worker${extname(import.meta.url)}`, import.meta.url);
  const worker = new Worker(program, { workerData, transferList: [results], env: {}, execArgv: [] });
  const late = new AbortController();
  let timer: ReturnType<typeof setTimeout> | undefined;
  let leftMs = limits.timeMs;
  let callCount = 0;
  try {
    for await (const [said] of on(worker, 'message', {
      signal: AbortSignal.any([signal, late.signal]),
      close: ['exit'],
    })) {
      const word: SandboxWord = said;
      clearTimeout(timer);
      if (word.type === 'returned') return word.text;
      if (word.type === 'threw') throw new Error(word.text);
      if (word.type === 'call') {
        leftMs -= word.workedMs;
        callCount += 1;
        if (callCount > limits.callCount) {
          throw new Error(`The program was stopped after ${limits.callCount} tool calls.`);
        }
        const { text, data = text, isError } = await call(word.name, JSON.parse(word.input));
        toWorker.postMessage(JSON.stringify(isError === true ? { error: text } : { data }));
        Atomics.store(bell, 0, 1);
        Atomics.notify(bell, 0);
      }
      timer = setTimeout(() => late.abort(), Math.max(0, leftMs));
    }
    throw new Error('The program ended without a result.');
  } catch (error) {
    throw late.signal.aborted
      ? new Error(`The program was stopped after ${limits.timeMs / 1_000} s.`)
      : error;
  } finally {
    clearTimeout(timer);
    toWorker.close();
    await worker.terminate();
  }
}
