/** The batch runner. It leases a batch, reads its records, and calls the inputs that are left. If it fails, the next runner does the same. */
import { type Agent, type AgentKey, createAgentKey, readAgentKey } from '../../client/connection/index.ts';
import {
  holdUnknownAccounts,
  openUntypedCaller,
  outsiders,
  QueueLink,
  reasonOf,
  serveQueue,
} from '../../client/internal.ts';
import type { QueuedTask, QueueWorker } from '../../client/queue/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { findExcess } from '../../protocol/budget/spending.ts';
import { qualify } from '../../protocol/identity/environment.ts';
import { nothingSpent } from '../../protocol/models/thinking.ts';
import { batchStage, flowsQueue, type TaskPayload } from '../../protocol/queue/requests.ts';
import { BatchBudget, maxSpent } from './batch-budget.ts';
import { BatchRun, type Halt } from './batch-run.ts';
import { BatchTally } from './batch-tally.ts';
import {
  applyRound,
  type BatchCheckpoint,
  type BatchOrder,
  type BatchPause,
  type BatchProgress,
  type BatchWish,
  batchOrderForm,
  type InputRecord,
  openInputs,
  packRecord,
  readRecords,
  readWish,
  stepOf,
} from './stored-batch.ts';

type Connect = (key: AgentKey, name?: string) => Promise<Agent>;
type BatchTask = QueuedTask<BatchOrder, BatchCheckpoint> & {
  record(step: string, payload: TaskPayload): Promise<void>;
};

/** Each holds a connection, and one file of inputs. */
const batchesAtOnce = 64;
/** Time for a replica to be replaced. */
const findMs = 10_000;
const progressMs = 1_000;
const dayMs = 86_400_000;

export function carryBatches(runner: Agent, connect: Connect): QueueWorker {
  const link = new QueueLink(runner, flowsQueue);
  const carry = (task: QueuedTask) => carryBatch(link, task as BatchTask, connect);
  return serveQueue(link, carry, { concurrency: batchesAtOnce, stage: batchStage });
}

/** How long a pause lasts, unless the owner ends it. */
export function findPauseMs({ cause, count }: BatchPause, nowMs: number): number {
  // Only the owner can raise the budget, so it then pauses again at once.
  if (cause === 'budget') return 7 * dayMs;
  // The budgets of models begin again at midnight UTC. The margin is for clocks that differ.
  if (cause === 'model') return dayMs - (nowMs % dayMs) + 30_000;
  return cause === 'failures' ? Math.min(60_000 * 2 ** (count - 1), 3_600_000) : 15_000;
}

async function carryBatch(link: QueueLink, task: BatchTask, connect: Connect): Promise<unknown> {
  if (!batchOrderForm.safeParse(task.value).success) task.giveUp('It is no batch of this release.');
  const attempt = new BatchAttempt(link, task);
  const timer = setInterval(() => attempt.report(), progressMs);

  try {
    return await attempt.carry(connect);
  } finally {
    clearInterval(timer);
  }
}

class BatchAttempt {
  readonly #link: QueueLink;
  readonly #task: BatchTask;
  readonly #wish: BatchWish;
  readonly #tally: BatchTally;
  readonly #lastPause: BatchPause | undefined;
  readonly #cancelled = new AbortController();
  #budget: BatchBudget | undefined;
  #forfeited: BatchProgress['forfeited'];
  #run: BatchRun | undefined;
  #startedAt = Date.now();
  #isOutdated = false;

  constructor(link: QueueLink, task: BatchTask) {
    const last = task.lastProgress as BatchProgress | undefined;
    this.#link = link;
    this.#task = task;
    this.#wish = readWish(task.notes(), task.value);
    this.#tally = new BatchTally(task.value.count);
    this.#lastPause = last?.round === this.#wish.round ? last.pause : undefined;
    task.onNotes(() => this.#heedNotes());
    this.#heedNotes();
  }

  async carry(connect: Connect): Promise<unknown> {
    const task = this.#task;
    const { counts } = this.#tally;
    const saved = task.state ?? { key: await (await createAgentKey()).export(), ceiling: nothingSpent };
    if (task.state === undefined) await task.checkpoint(saved);
    const budget = await this.#load(saved);

    const mayCall = counts.waiting > 0 && !this.#wish.isCancelled;
    const halt = mayCall ? await this.#connectAndCall(connect, saved.key, budget) : undefined;
    if (budget.isLimited) await task.checkpoint({ ...saved, ceiling: budget.spent });

    const isRepeated = halt?.cause === this.#lastPause?.cause && !this.#run?.hasSucceeded;
    const pause = halt && { ...halt, count: isRepeated ? this.#lastPause!.count + 1 : 1 };
    this.report(pause);
    if (this.#isOutdated) return task.giveBack();
    if (pause !== undefined) return task.giveBack(findPauseMs(pause, Date.now()));

    if (counts.done < task.value.count) task.degrade();
    return { end: this.#cancelled.signal.aborted ? 'cancelled' : 'complete' };
  }

  report(pause?: BatchPause): void {
    // Until the records are read, the earlier progress is more exact.
    if (this.#budget === undefined) return;

    const seconds = Math.max(1, Date.now() - this.#startedAt) / 1_000;
    const isSeeking = this.#run === undefined && this.#lastPause?.cause === 'worker';
    const absence = isSeeking ? this.#lastPause : this.#run?.absence && { ...this.#run.absence, count: 1 };
    this.#task.progress({
      ...this.#tally.summarize(),
      round: this.#wish.round,
      forfeited: this.#forfeited,
      perSecond: this.#run && Number((this.#run.endedCount / seconds).toPrecision(3)),
      pause: pause ?? absence,
      isCancelled: this.#cancelled.signal.aborted,
    } satisfies BatchProgress);
  }

  #heedNotes(): void {
    const { round, isCancelled } = readWish(this.#task.notes(), this.#task.value);
    this.#isOutdated = round !== this.#wish.round;
    if (isCancelled) this.#cancelled.abort(new Error('The batch was cancelled.'));
  }

  async #load({ ceiling }: BatchCheckpoint): Promise<BatchBudget> {
    const tally = this.#tally;
    const { round, budget: limit } = this.#wish;
    let dearest: InputRecord['bill'] | typeof nothingSpent;

    for await (const { number, record } of readRecords(this.#link, { id: this.#task.id, isBrief: true })) {
      tally.set(number, applyRound(record, round), record.bill);
      const wasCalled = record.state === 'done' && record.tries > 0;
      if (wasCalled) dearest = maxSpent(dearest ?? nothingSpent, record.bill ?? {});
    }

    const error = 'Its runner was lost while it ran.';
    const markings = tally.list('running').map(async ([number, record]) => {
      const lost = {
        ...record,
        state: 'unknown',
        error,
        round,
        serial: record.serial + 1,
        tries: record.tries + 1,
      } as const;
      await this.#storeRecord(number, lost);
      tally.set(number, lost);
    });
    await Promise.all(markings);

    const budget = new BatchBudget(limit, maxSpent(ceiling, tally.bill ?? {}));
    if (dearest !== undefined) budget.noteInput(dearest);
    const excess = findExcess(budget.spent, tally.bill ?? {});
    const isForfeited = Object.entries(excess).some(([kind, amount]) => kind in limit && amount > 1e-9);
    this.#forfeited = isForfeited ? excess : undefined;
    this.#budget = budget;
    return budget;
  }

  async #connectAndCall(connect: Connect, key: string, budget: BatchBudget): Promise<Halt | undefined> {
    const task = this.#task;
    const name = qualify('agent', 'asker', task.value.environment);
    const agent = await connect(await readAgentKey(key), name);
    const lost = new AbortController();
    agent.calls.payer = task.payer;
    agent.calls.mandates = task.value.mandates;
    holdUnknownAccounts(agent);
    if (task.outsider !== undefined) outsiders.set(agent, task.outsider);
    // The agent closes first, so that it cancels no stored call. The next runner follows those.
    agent.on('over', (error) => lost.abort(error));
    task.signal.addEventListener('abort', agent.close);

    try {
      task.signal.throwIfAborted();
      if (task.value.environment !== '' && agent.name !== name) {
        task.giveUp('The `connect` of its runner ignores the name, so it cannot enter an environment.');
      }
      return await this.#callAll(agent, key, budget, lost.signal);
    } finally {
      await agent.flush();
      agent.close();
    }
  }

  async #callAll(
    agent: Agent,
    key: string,
    budget: BatchBudget,
    lost: AbortSignal,
  ): Promise<Halt | undefined> {
    const task = this.#task;
    const caller = openUntypedCaller(agent, { signal: lost, hint: () => undefined });
    const [found] = await Promise.allSettled([caller.find(task.value.skill, findMs)]);
    lost.throwIfAborted();
    if (found.status === 'rejected') {
      return this.#cancelled.signal.aborted ? undefined : { cause: 'worker', reason: reasonOf(found.reason) };
    }

    this.#startedAt = Date.now();
    this.#run = new BatchRun({
      id: task.id,
      owner: task.owner as Did,
      order: task.value,
      round: this.#wish.round,
      skill: found.value,
      tally: this.#tally,
      agent,
      caller,
      budget,
      lost,
      signal: AbortSignal.any([lost, this.#cancelled.signal]),
      isProbing: this.#lastPause?.cause === 'failures' || this.#lastPause?.cause === 'model',
      isOutdated: () => this.#isOutdated,
      readInput: openInputs(agent, task.files),
      storeRecord: (...given) => this.#storeRecord(...given),
      storeCeiling: (ceiling) => task.checkpoint({ key, ceiling }),
    });
    return this.#run.run();
  }

  async #storeRecord(number: number, record: InputRecord, output?: string): Promise<void> {
    await this.#task.record(stepOf(number), await packRecord(this.#link, record, output));
  }
}
