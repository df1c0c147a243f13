/** The batch runner. It leases a batch, reads its records, and calls the inputs that are left. If it fails, the next runner does the same. */

import { type Agent, type AgentKey, readAgentKey } from '../../client/connection/index.ts';
import {
  fetchRunLoad,
  holdUnknownAccounts,
  openUntypedCaller,
  outsiders,
  QueueLink,
  reasonOf,
  type SkillContract,
  serveQueue,
} from '../../client/internal.ts';
import type { QueuedTask, QueueWorker } from '../../client/queue/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { qualify } from '../../protocol/identity/environment.ts';
import { batchStage, flowsQueue } from '../../protocol/queue/requests.ts';
import type { BatchBudget } from './batch-budget.ts';
import { advancePace, type BatchPace } from './batch-pace.ts';
import { BatchRun } from './batch-run.ts';
import { BatchTally } from './batch-tally.ts';
import { BatchWindow } from './batch-window.ts';
import type { Halt } from './judge-failure.ts';
import { type BatchTask, describeSpending, loadBatch } from './load-batch.ts';
import { needsOwner } from './read-batch.ts';
import { RecordStore } from './record-store.ts';
import { RunnerTurns, type Turn } from './runner-turns.ts';
import { ShardWindow } from './shards/shard-window.ts';
import {
  type BatchCheckpoint,
  type BatchPause,
  type BatchProgress,
  type BatchWish,
  batchOrderForm,
  hasEffects,
  openInputs,
  readWish,
} from './stored-batch.ts';
import { readUnrecorded } from './unrecorded-spending.ts';

type Connect = (key: AgentKey, name?: string) => Promise<Agent>;

/** Each holds a connection, and one file of inputs. */
const batchesAtOnce = 64;
/** Time for a replica to be replaced. */
const findMs = 10_000;
const progressMs = 1_000;
const dayMs = 86_400_000;

export function carryBatches(runner: Agent, connect: Connect): QueueWorker {
  const link = new QueueLink(runner, flowsQueue);
  const turns = new RunnerTurns({
    slotCount: batchesAtOnce,
    readStats: () => runner.queue(flowsQueue, { timeoutMs: 0 }).stats(),
    freeDuring: (wait): Promise<unknown> => worker.freeDuring(wait),
  });
  const carry = (task: QueuedTask) =>
    turns.run((turn) => carryBatch(runner, link, task as BatchTask, connect, turn));
  const worker = serveQueue(link, carry, { concurrency: batchesAtOnce, stage: batchStage });
  return worker;
}

/** How long a pause lasts, unless the owner ends it. After it, one input probes whether the fault has passed. */
export function findPauseMs(pause: BatchPause, nowMs: number): number {
  const { cause, count, resetsAt } = pause;
  const backOff = (firstMs: number, maxMs: number) => Math.min(firstMs * 2 ** (count - 1), maxMs);

  // If the owner has not acted by then, the batch pauses again at once.
  if (needsOwner(pause)) return 7 * dayMs;
  // The margin is for clocks that differ.
  if (resetsAt !== undefined) return Math.min(dayMs, Math.max(0, resetsAt - nowMs)) + 30_000;
  if (cause === 'service') return backOff(10_000, 120_000);
  return cause === 'worker' ? 15_000 : backOff(60_000, 3_600_000);
}

async function carryBatch(
  runner: Agent,
  link: QueueLink,
  task: BatchTask,
  connect: Connect,
  turn: Turn,
): Promise<unknown> {
  if (!batchOrderForm.safeParse(task.value).success) task.giveUp('It is no batch of this release.');
  const attempt = new BatchAttempt(runner, link, task, turn);
  const timer = setInterval(() => attempt.tick(), progressMs);

  try {
    return await attempt.carry(connect);
  } finally {
    clearInterval(timer);
  }
}

class BatchAttempt {
  /** This agent has the node's own token, and so may read the usage of shared models. */
  readonly #runner: Agent;
  readonly #link: QueueLink;
  readonly #task: BatchTask;
  readonly #turn: Turn;
  readonly #records: RecordStore;
  readonly #wish: BatchWish;
  readonly #tally: BatchTally;
  readonly #last: BatchProgress | undefined;
  readonly #cancelled = new AbortController();
  /** Set once the records are read. */
  #saved: BatchCheckpoint | undefined;
  #run: BatchRun | undefined;
  #startedAt = Date.now();
  #latestRound = 0;
  #pace: BatchPace | undefined;

  constructor(runner: Agent, link: QueueLink, task: BatchTask, turn: Turn) {
    const last = task.lastProgress as BatchProgress | undefined;
    this.#runner = runner;
    this.#link = link;
    this.#task = task;
    this.#turn = turn;
    this.#records = new RecordStore(link, task, this.#cancelled.signal);
    this.#wish = readWish(task.notes(), task.value);
    this.#tally = new BatchTally(task.value.count);
    this.#last = last?.round === this.#wish.round ? last : undefined;

    this.#pace = last?.pace;
    task.onNotes(() => this.#heedNotes());
    this.#heedNotes();
  }

  async carry(connect: Connect): Promise<unknown> {
    const task = this.#task;
    const tally = this.#tally;
    const { counts } = tally;
    const { saved, budget } = await loadBatch(this.#link, task, tally, this.#wish);
    this.#saved = saved;
    this.#pace = advancePace(this.#pace, counts.done, Date.now());

    const mayCall = (counts.waiting > 0 && !this.#wish.isCancelled) || tally.listUnfinished().length > 0;
    const halt = mayCall ? await this.#connectAndCall(connect, budget) : undefined;
    await budget.giveBack();
    if (this.#run?.endedCount && tally.bill?.unknown !== undefined) await this.#completeBill(saved);

    const lastPause = this.#last?.pause;
    const isRepeated = halt?.cause === lastPause?.cause && !this.#run?.hasSucceeded;
    const pause = halt && { ...halt, count: isRepeated ? lastPause!.count + 1 : 1 };
    this.report(pause, true);

    if (this.#isOutdated) return task.giveBack();
    if (pause !== undefined) return task.giveBack(findPauseMs(pause, Date.now()));
    if (this.#turn.isOver && counts.waiting > 0 && !this.#cancelled.signal.aborted) return task.giveBack();
    if (counts.done < task.value.count) task.degrade();
    return { end: this.#cancelled.signal.aborted ? 'cancelled' : 'complete' };
  }

  tick(): void {
    void this.#records.checkQuota();
    this.report();
  }

  report(pause?: BatchPause, isOver = false): void {
    // Until the records are read, the earlier progress is more exact.
    if (this.#saved === undefined) return;

    const run = isOver ? undefined : this.#run;
    const seconds = Math.max(1, Date.now() - this.#startedAt) / 1_000;
    const isSeeking = !isOver && run === undefined && this.#last?.pause?.cause === 'worker';
    const halt = run && (this.#records.pause ?? run.pause);
    const standstill = isSeeking ? this.#last.pause : halt && { ...halt, count: 1 };

    this.#pace = advancePace(this.#pace, this.#tally.counts.done, Date.now());
    this.#task.progress({
      ...this.#tally.summarize(),
      ...describeSpending(this.#tally, this.#saved, this.#wish.budget),
      // The lease follows the window, also while this runner takes over.
      window: isOver ? undefined : this.#last?.window,
      ...run?.describe(),
      round: this.#wish.round,
      firstWaiting: this.#tally.findFirstWaiting(),
      pace: this.#pace,
      perSecond: this.#run && Number((this.#run.endedCount / seconds).toPrecision(3)),
      pause: pause ?? standstill,
      isCancelled: this.#cancelled.signal.aborted,
    } satisfies BatchProgress);
  }

  get #isOutdated(): boolean {
    return this.#latestRound !== this.#wish.round;
  }

  #heedNotes(): void {
    const { round, isCancelled } = readWish(this.#task.notes(), this.#task.value);
    this.#latestRound = round;
    if (isCancelled) this.#cancelled.abort(new Error('The batch was cancelled.'));
  }

  async #completeBill(saved: BatchCheckpoint): Promise<void> {
    const task = this.#task;
    const { startedAt = 0 } = saved;
    const run = { id: task.id, startedAt, bill: this.#tally.bill!, unrecorded: saved.unrecorded };
    const unrecorded = await readUnrecorded(this.#runner, run, task.signal);
    if (unrecorded === undefined) return;

    this.#saved = { ...saved, unrecorded };
    await task.checkpoint(this.#saved);
  }

  async #connectAndCall(connect: Connect, budget: BatchBudget): Promise<Halt | undefined> {
    const task = this.#task;
    const name = qualify('agent', 'asker', task.value.environment);
    const agent = await connect(await readAgentKey(this.#saved!.key), name);
    const lost = new AbortController();

    agent.calls.payer = task.payer;
    agent.calls.mandates = task.value.mandates;
    holdUnknownAccounts(agent);
    if (task.outsider !== undefined) outsiders.set(agent, task.outsider);

    // The agent closes first, so that it cancels no call. The next runner adopts them.
    agent.on('over', (error) => lost.abort(error));
    task.signal.addEventListener('abort', agent.close);

    try {
      task.signal.throwIfAborted();
      if (task.value.environment !== '' && agent.name !== name) {
        task.giveUp('The `connect` of its runner ignores the name, so it cannot enter an environment.');
      }
      return await this.#callAll(agent, budget, lost.signal);
    } finally {
      await agent.flush();
      agent.close();
    }
  }

  async #callAll(agent: Agent, budget: BatchBudget, lost: AbortSignal): Promise<Halt | undefined> {
    const task = this.#task;
    const order = task.value;
    const caller = openUntypedCaller(agent, { signal: lost, hint: () => undefined });
    const [found] = await Promise.allSettled([caller.find(order.skill, findMs)]);
    lost.throwIfAborted();

    // The window stays as it is until the node answers again.
    const readLoad = () => fetchRunLoad(this.#runner, order.shard?.run ?? task.id).catch(() => undefined);
    const window = order.shard
      ? new ShardWindow(task, readLoad)
      : new BatchWindow({
          concurrency: this.#wish.concurrency ?? order.concurrency,
          grows: order.grows === true && this.#wish.concurrency === undefined,
          lastSize: this.#last?.window,
          readLoad,
        });

    this.#startedAt = Date.now();
    this.#run = new BatchRun({
      id: task.id,
      owner: task.owner as Did,
      fencing: task.attempt,
      skill: this.#admit(found),
      tally: this.#tally,
      lastPause: this.#last?.pause,
      order,
      agent,
      caller,
      budget,
      window,
      lost,
      signal: AbortSignal.any([lost, this.#cancelled.signal]),
      readRound: () => this.#latestRound,
      // A wait for a person would keep the other inputs from their next turn.
      isOutdated: () => this.#isOutdated || (this.#turn.isOver && !this.#run!.hasLongWait),
      readInput: openInputs(agent, task.files),
      storeRecord: (number, record, output) => this.#records.store(number, record, output),
    });
    return this.#run.run();
  }

  /** Returns a halt if no input may start. */
  #admit(found: PromiseSettledResult<SkillContract>): SkillContract | Halt {
    const mayAct = found.status === 'fulfilled' ? hasEffects(found.value) : this.#task.value.hasEffects;
    if (this.#wish.isRestored && mayAct) {
      const reason =
        'its store was restored from an earlier state, so the inputs that wait may have run already';
      return { cause: 'restore', reason };
    }
    return found.status === 'fulfilled' ? found.value : { cause: 'worker', reason: reasonOf(found.reason) };
  }
}
