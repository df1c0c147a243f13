/** Runs an experiment's tasks on worker threads, storing finished runs and skipping those already stored. */
import { AmpError } from '../../protocol/errors.ts';
import { findChanged } from '../behaviour/index.ts';
import { type CallModel, SimModelService } from '../llm/index.ts';
import { builtInModels } from './built-in.ts';
import type { RunStore } from './run-store.ts';
import { type FailedRun, type FinishedRun, type RunTask, runTask } from './run-task.ts';
import { RunThread } from './run-thread.ts';

export interface RunnerInit {
  /** Worker threads; 0 runs in this thread. Default 0. */
  readonly workerCount?: number;
  /**
   * Calls LLMs for agents, which forces at least one worker thread. If omitted, only recorded responses are available.
   */
  readonly callModel?: CallModel | undefined;
  /** Run only tasks whose index is `index` modulo `count`; from 0. Default all. */
  readonly shard?: { readonly index: number; readonly count: number };
  /** Finished runs are read from here and written to it. */
  readonly store?: RunStore;
  readonly progress?: (run: FinishedRun, doneCount: number, taskCount: number) => void;
  /** Called every second for each run in a worker thread, with its virtual time if the model reports it. */
  readonly running?: (task: RunTask, virtualSeconds: number) => void;
  /** Called for each failed run while the others continue. If omitted, the first failure stops all runs. */
  readonly failed?: (run: FailedRun) => void;
  /** Stops after the runs in progress. Finished runs stay in the store. */
  readonly signal?: AbortSignal;
}

/** After this many failures without a success, the remaining runs are assumed to fail too. */
const failuresMax = 10;

/** The finished runs of the shard in the order of their tasks; fewer when aborted. */
export async function runTasks(
  tasks: readonly RunTask[],
  init: RunnerInit = {},
): Promise<readonly FinishedRun[]> {
  const { shard = { index: 0, count: 1 }, store } = init;
  if (!(shard.index >= 0 && shard.index < shard.count)) {
    throw new AmpError('AMP-1903', `There is no shard ${shard.index + 1} of ${shard.count}.`);
  }
  const mine = tasks.filter((task) => task.index % shard.count === shard.index);
  const done = new Map<number, FinishedRun>();
  const open: RunTask[] = [];
  const note = (run: FinishedRun) => {
    done.set(run.task.index, run);
    init.progress?.(run, done.size, mine.length);
  };
  for (const task of mine) {
    const finished = store?.read(task);
    if (finished === undefined || findChanged(finished.result.outside) !== undefined) open.push(task);
    else {
      store?.relabel(task);
      note(finished);
    }
  }
  // Python has sources of randomness that the simulator can neither seed nor refuse.
  const pythonAt = tasks.length > 1 ? open.findIndex(({ program }) => program?.python !== undefined) : -1;
  if (pythonAt >= 0) open[pythonAt] = { ...open[pythonAt]!, isRepeated: true };

  let failureCount = 0;
  const work: Work = {
    next: () => {
      const isHopeless = failureCount >= failuresMax && done.size === 0;
      return init.signal?.aborted || isHopeless ? undefined : open.shift();
    },
    running: init.running,
    finish: (run) => note(store?.write(run) ?? run),
    fail(run) {
      failureCount++;
      store?.writeFailure(run);
      if (init.failed === undefined) throw new Error(run.what);
      init.failed(run);
    },
  };
  const service = init.callModel === undefined ? undefined : new SimModelService(init.callModel);
  const workerCount = Math.max(init.workerCount ?? 0, service === undefined ? 0 : 1);
  if (workerCount === 0) runHere(work);
  else await runOnWorkers(work, Math.min(workerCount, open.length), service);
  return mine.flatMap((task) => done.get(task.index) ?? []);
}

/** Reads the runs of all shards from the store. @throws AmpError AMP-1903 naming how many are missing. */
export function collectRuns(tasks: readonly RunTask[], store: RunStore): readonly FinishedRun[] {
  const runs = tasks.map((task) => store.read(task));
  const missing = runs.filter((run) => run === undefined).length;
  if (missing > 0) {
    throw new AmpError('AMP-1903', `${missing} of ${tasks.length} runs are not finished.`, { missing });
  }
  return runs as readonly FinishedRun[];
}

interface Work {
  next(): RunTask | undefined;
  readonly running: RunnerInit['running'];
  finish(run: FinishedRun): void;
  /** Records a failed run. @throws the run's error, unless the other runs continue */
  fail(run: FailedRun): void;
}

function runHere(work: Work): void {
  for (let task = work.next(); task !== undefined; task = work.next()) {
    let run: FinishedRun;
    try {
      run = runTask(task, builtInModels);
    } catch (error) {
      work.fail({ task, what: error instanceof Error ? error.message : String(error) });
      continue;
    }
    work.finish(run);
  }
}

async function runOnWorkers(work: Work, workerCount: number, service?: SimModelService): Promise<void> {
  const serve = async () => {
    const thread = new RunThread(service);
    try {
      for (let task = work.next(); task !== undefined; task = work.next()) {
        const answer = await thread.run(task, undefined, (seconds) => work.running?.(task, seconds));
        // Keep the caller's task object instead of the worker's copy.
        if ('result' in answer) work.finish({ task, result: answer.result });
        else work.fail({ task, what: answer.failure });
      }
    } finally {
      await thread.stop();
    }
  };
  await Promise.all(Array.from({ length: workerCount }, serve));
  await service?.finish();
}
