/** One attempt at a batch: calls the waiting inputs until none is left, or until a fault pauses it. */
import { Account, runEach, sleep } from '../../client/internal.ts';
import { addBills, type Bill, shortenBill } from '../../protocol/models/bill.ts';
import { nothingSpent, type Spent } from '../../protocol/models/thinking.ts';
import type { BatchBudget } from './batch-budget.ts';
import type { BatchTally } from './batch-tally.ts';
import { type BatchCaller, callInput } from './call-input.ts';
import { judgeFailure } from './judge-failure.ts';
import type { BatchPause, InputRecord, StoredInput } from './stored-batch.ts';

export type Halt = Omit<BatchPause, 'count'>;

export interface BatchRunInit extends BatchCaller {
  /** Aborts if this runner has lost the batch, or the owner cancels it. */
  readonly signal: AbortSignal;
  readonly round: number;
  readonly tally: BatchTally;
  readonly budget: BatchBudget;
  /** The batch has paused for a fault that may last, so one input runs alone until one succeeds. */
  readonly isProbing: boolean;
  readonly lost: AbortSignal;
  /** Whether a newer note of the owner ends this attempt. */
  isOutdated(): boolean;
  readInput(number: number): Promise<StoredInput>;
  storeRecord(number: number, record: InputRecord, output?: string): Promise<void>;
  storeCeiling(ceiling: Spent): Promise<void>;
}

/** So many inputs in a row do not fail by chance. */
const streakMax = 20;
/** The stored calls that may wait for a person, or sleep, beside the running ones. Each holds a long poll at the leader. */
const parkedMax = 1_000;
/** Longer than an upgrade takes to replace a worker. */
const stillMs = 15_000;

export class BatchRun {
  /** The inputs that have ended in this attempt. */
  endedCount = 0;
  hasSucceeded = false;
  /** Set while no agent announces the skill. The running calls wait for one until their deadline. */
  absence: Halt | undefined;
  readonly #init: BatchRunInit;
  readonly #mayRepeat: boolean;
  #halt: Halt | undefined;
  #runningCount = 0;
  /** The inputs that have failed at their first try since the last success. */
  #streak: number[] = [];

  constructor(init: BatchRunInit) {
    const { state, idempotent, readOnly } = init.skill;
    this.#init = init;
    this.#mayRepeat = state !== undefined || idempotent === true || readOnly === true;
  }

  /** Returns why inputs are left, unless the owner's note is the reason. */
  async run(): Promise<Halt | undefined> {
    const { order, tally, budget, signal, isOutdated } = this.#init;
    const { concurrency } = order;
    const canStart = () => this.#canStart();
    const ended = new AbortController();
    const watching = Promise.allSettled([this.#watchWorkers(ended.signal)]);
    try {
      await runEach(this.#listInputs(), { concurrency, canStart }, (input, freeSlot) =>
        this.#call(input, freeSlot),
      );
    } finally {
      ended.abort();
      await watching;
    }

    if (tally.counts.waiting === 0 || signal.aborted || isOutdated()) return undefined;
    if (this.#halt?.cause === 'failures') await this.#forgiveStreak();
    if (this.#halt !== undefined && this.#halt.cause !== 'budget') return this.#halt;

    const reason = budget.unstated
      ? `a model does not state its ${budget.unstated}`
      : 'its budget is used up';
    return { cause: 'budget', reason };
  }

  /** No event announces the last worker's departure, so a batch that stands still looks for one. */
  async #watchWorkers(signal: AbortSignal): Promise<void> {
    const { caller, skill } = this.#init;
    const absence = { cause: 'worker', reason: `No agent has the skill ${skill.name}.` } as const;

    for (;;) {
      const endedBefore = this.endedCount;
      await sleep(stillMs, signal);
      this.absence = this.endedCount > endedBefore || (await caller.isServed(skill)) ? undefined : absence;
    }
  }

  async *#listInputs() {
    const { tally, readInput } = this.#init;
    for (const number of tally.listWaiting()) yield { number, ...(await readInput(number)) };
  }

  #canStart(): boolean {
    const { budget, signal, isOutdated, isProbing } = this.#init;
    if (this.#halt !== undefined || signal.aborted || isOutdated()) return false;
    if (isProbing && !this.hasSucceeded && this.#runningCount > 0) return false;
    return budget.mayStartInput();
  }

  async #call(input: StoredInput & { readonly number: number }, freeSlot: () => void): Promise<void> {
    if (input.reused !== undefined) {
      const { output, ms } = input.reused;
      return this.#update(input.number, { state: 'done', ms }, { output: JSON.stringify(output) });
    }

    const { agent, budget, storeCeiling } = this.#init;
    const account = new Account(agent, { pool: budget });
    account.onAdmitted = () => budget.secure(storeCeiling);
    budget.open.add(account);
    this.#runningCount += 1;

    const onWaiting = () => {
      budget.noteInput(account.spent);
      this.hasSucceeded = true;
      if (this.#runningCount <= parkedMax) freeSlot();
    };
    try {
      await this.#callAndRecord(input, account, onWaiting);
    } finally {
      budget.open.delete(account);
      this.#runningCount -= 1;
    }
  }

  async #callAndRecord(
    input: StoredInput & { readonly number: number },
    account: Account,
    onWaiting: () => void,
  ) {
    const { tally, budget, signal, lost } = this.#init;
    const { number } = input;
    const { tries = 0 } = tally.find(number) ?? {};
    // The next runner must know that this call may have acted.
    await this.#update(number, { state: 'running' }, { isStored: !this.#mayRepeat });

    const startedAt = Date.now();
    // A call that may have a side effect is not interrupted, so that its outcome is known.
    const caller = this.#mayRepeat ? this.#init : { ...this.#init, signal: lost };
    const { output, ...ids } = callInput(caller, { ...input, isRetry: tries > 0, account, onWaiting });
    const [end] = await Promise.allSettled([output]);
    const added = await account.settle();
    lost.throwIfAborted();
    const facts = { ...ids, ms: Date.now() - startedAt, tries: tries + 1 };
    this.endedCount += 1;

    if (end.status === 'fulfilled') {
      budget.noteInput(added ?? nothingSpent);
      this.hasSucceeded = true;
      this.#streak = [];
      return this.#update(
        number,
        { ...facts, state: 'done', error: undefined },
        { added, output: end.value },
      );
    }

    const { state, error, hasStarted, cause, isSuspect } = judgeFailure(end.reason, {
      mayRepeat: this.#mayRepeat,
      wasRefused: account.hasRefused,
      isCancelled: signal.aborted,
      isFirstTry: tries === 0,
      isServed: this.absence === undefined,
    });
    if (cause !== undefined) this.#halt ??= { cause, reason: error };
    if (isSuspect && tries === 0) this.#countFailure(number, error);
    return this.#update(
      number,
      { ...facts, state, error, ...(!hasStarted && state === 'waiting' && { tries }) },
      { added },
    );
  }

  #countFailure(number: number, error: string): void {
    this.#streak.push(number);
    const isProbe = this.#init.isProbing && !this.hasSucceeded;
    if (isProbe || this.#streak.length >= streakMax) this.#halt ??= { cause: 'failures', reason: error };
  }

  /** Those inputs get one more try after all others. */
  async #forgiveStreak(): Promise<void> {
    if (this.#mayRepeat) {
      await Promise.all(this.#streak.map((number) => this.#update(number, { state: 'waiting' })));
    }
  }

  async #update(
    number: number,
    change: Partial<InputRecord> & Pick<InputRecord, 'state'>,
    {
      added,
      output,
      isStored = true,
    }: { added?: Bill | undefined; output?: string; isStored?: boolean } = {},
  ): Promise<void> {
    const { tally, round, storeRecord } = this.#init;
    const earlier = tally.find(number) ?? { serial: 0, tries: 0, bill: undefined };
    const bill = addBills(earlier.bill, added);
    const record = {
      ...earlier,
      ...change,
      round,
      serial: earlier.serial + 1,
      bill: bill && shortenBill(bill),
    };

    if (isStored) await storeRecord(number, record, output);
    tally.set(number, record, added);
  }
}
