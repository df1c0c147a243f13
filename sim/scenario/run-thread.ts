/** A worker thread that executes runs one at a time and is terminated if an agent hangs. */
import { getCompileCacheDir } from 'node:module';
import { dirname } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { Worker } from 'node:worker_threads';
import { createPulse, findHang } from '../behaviour/index.ts';
import type { SimModelService } from '../llm/index.ts';
import type { FilmPart } from '../watch/index.ts';
import type { RunTask } from './run-task.ts';
import type { WorkerAnswer, WorkerOrder } from './run-worker.ts';

/** Watchdog checks after which a single agent call counts as hung. Calls normally take microseconds. */
export const looksMax = 20;

export class RunThread {
  #pulse = createPulse();
  readonly #lookMs: number;
  readonly #service: SimModelService | undefined;
  #worker: Worker | undefined;

  /**
   * @param service answers the run's LLM requests
   * @param lookMs interval between watchdog checks
   */
  constructor(service?: SimModelService, lookMs = 1_000) {
    this.#service = service;
    this.#lookMs = lookMs;
  }

  /**
   * Performs a run in the worker thread and returns its result or its error message. A dead thread is replaced on the
   * next run.
   */
  run(
    task: RunTask,
    show?: (part: FilmPart) => void,
    onTime?: (virtualSeconds: number) => void,
  ): Promise<WorkerAnswer> {
    this.#worker ??= this.#start();
    const worker = this.#worker;
    return new Promise((resolve) => {
      const settle = (answer: WorkerAnswer) => {
        clearInterval(timer);
        worker.off('message', onMessage).off('error', onError).off('exit', onExit);
        resolve(answer);
      };
      const lose = (failure: string) => {
        this.#worker = undefined;
        void worker.terminate();
        settle({ failure });
      };
      const onHang = async (agent: string) => {
        clearInterval(timer);
        const why = await findHang(worker, task.program);
        const seconds = (looksMax * this.#lookMs) / 1_000;
        lose(`The behaviour of ${agent} has not returned for ${seconds} s${why}`);
      };
      const watch = this.#watch(onHang);
      this.#pulse.cells[2] = 0;
      const timer = setInterval(() => {
        watch();
        onTime?.(Atomics.load(this.#pulse.cells, 2));
      }, this.#lookMs);
      const onError = (error: Error) => lose(describeLoss(error));
      const onExit = (code: number) => lose(`The run's thread exited with code ${code}.`);
      const onMessage = (message: WorkerAnswer | FilmPart) =>
        'type' in message ? show?.(message) : settle(message);
      worker.on('message', onMessage).on('error', onError).on('exit', onExit);
      worker.postMessage({ task, isFilmed: show !== undefined } satisfies WorkerOrder);
    });
  }

  async stop(): Promise<void> {
    await this.#worker?.terminate();
  }

  /** Creates the watchdog check. It counts checks instead of time, so that a suspended computer does not trigger it. */
  #watch(onHang: (agent: string) => void): () => void {
    const { cells } = this.#pulse;
    let lookCount = 0;
    let lastCall = -1;
    return () => {
      const agent = Atomics.load(cells, 0);
      const call = Atomics.load(cells, 1);
      lookCount = agent !== 0 && call === lastCall ? lookCount + 1 : 0;
      lastCall = call;
      if (lookCount === looksMax) onHang(agent > 0 ? `a${agent - 1}` : 'the environment or the observer');
    };
  }

  #start(): Worker {
    // Use a new pulse, because the previous thread may have left the old one in the middle of a call.
    this.#pulse = createPulse();
    const file = import.meta.url.endsWith('.ts') ? './run-worker.ts' : './run-worker.js';
    const line = this.#service?.openLine();
    // The command starts with a node's small young generation, and that flag overrides `resourceLimits`. If V8 ignores
    // this change, runs are only slower.
    setFlagsFromString('--max-semi-space-size=64 --min-semi-space-size=32');
    return new Worker(new URL(file, import.meta.url), {
      env: { ...process.env, ...inheritCompileCache() },
      workerData: { ...this.#pulse, ...(line === undefined ? {} : { line }) },
      transferList: line === undefined ? [] : [line.port],
    });
  }
}

/** A thread uses the compile cache only if its environment names the folder above that of this Node.js version. */
function inheritCompileCache(): NodeJS.ProcessEnv {
  const folder = getCompileCacheDir();
  return folder === undefined ? {} : { NODE_COMPILE_CACHE: dirname(folder) };
}

function describeLoss(error: Error): string {
  if ((error as NodeJS.ErrnoException).code !== 'ERR_WORKER_OUT_OF_MEMORY') return error.message;
  return 'The run needs more memory than a thread has. Use fewer peers or `mode: light`, or keep less state in the agents.';
}
