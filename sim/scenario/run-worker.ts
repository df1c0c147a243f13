/** A worker thread: takes tasks one at a time, answers with the finished run, or with what ended it. */
import { parentPort } from 'node:worker_threads';
import { type FilmPart, filmModel } from '../watch/index.ts';
import { builtInModels } from './built-in.ts';
import type { RunResult } from './model.ts';
import { type RunTask, runTask } from './run-task.ts';

/** A result or an error message. Errors are sent as text because they lose their class between threads. */
export type WorkerAnswer = { readonly result: RunResult } | { readonly failure: string };

export interface WorkerOrder {
  readonly task: RunTask;
  /** The parts of a film are posted before the answer. */
  readonly isFilmed: boolean;
}

const post = (message: WorkerAnswer | FilmPart) => parentPort?.postMessage(message);

// Node throws what a listener of an `AbortSignal` threw only after the run: it must end the thread before the answer leaves.
parentPort?.on('message', (order: WorkerOrder) => setImmediate(post, answer(order)));

function answer({ task, isFilmed }: WorkerOrder): WorkerAnswer {
  const models = isFilmed ? builtInModels.map((model) => filmModel(model, post)) : builtInModels;
  try {
    return { result: runTask(task, models).result };
  } catch (error) {
    return { failure: error instanceof Error ? error.message : String(error) };
  }
}
