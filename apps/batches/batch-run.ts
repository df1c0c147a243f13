/** One attempt at a batch: adopts the running calls, and calls the waiting inputs until none is left or a fault pauses it. */
import { type ServiceWatch, type SkillContract, sleep } from '../../client/internal.ts';
import { type LeaseAnswer, leaseRequestForm, leaseSkill } from '../../protocol/calls/index.ts';
import type { BatchWindow } from './batch-window.ts';
import { InputOrder, type NextInput } from './input-order.ts';
import { InputTry, type TryEnd, type TryParts } from './input-try.ts';
import { type Halt, judgeFailure } from './judge-failure.ts';
import {
  type BatchPause,
  type BatchProgress,
  type InputRecord,
  type StoredInput,
  slowestMax,
} from './stored-batch.ts';
import { WorkerSync } from './worker-sync.ts';

export interface BatchRunInit extends Omit<TryParts, 'sync' | 'watch'> {
  /** A halt instead, if no input may start. */
  readonly skill: SkillContract | Halt;
  readonly window: BatchWindow;
  /** The pause that this attempt follows. */
  readonly lastPause: BatchPause | undefined;
  /** Whether this attempt must end, because of a newer note of the owner or because other batches wait. */
  isOutdated(): boolean;
  readInput(number: number): Promise<StoredInput>;
}

/** So many inputs in a row do not fail by chance. */
const streakMax = 20;
/** After so many starts in a row, the event loop gets a turn. The runner must renew its lease, and its node has other work. */
const startsOfTurn = 100;
/** The stored calls that may wait for a person, or sleep, beside the running ones. Each holds a long poll at the leader. */
const parkedMax = 1_000;
/** Longer than an upgrade takes to replace a worker. */
const stillMs = 15_000;
/** After this time without an accepted LLM call, an outage is a pause. The running inputs are then its probes. */
const outageMs = 120_000;
/** So many inputs may wait for the CPU of a node or a worker, which nothing reports. A skill that always hangs must still fail. */
const crowd = { size: 1_000, triesMax: 3 };
const tickMs = 1_000;
/** An input that takes its worker less, and calls no LLM, is cheaper to repeat than to record. */
const cheapMs = 1_000;

export class BatchRun implements ServiceWatch {
  /** The inputs that have ended in this attempt. */
  endedCount = 0;
  hasSucceeded = false;
  readonly #init: BatchRunInit;
  readonly #parts: TryParts;
  readonly #skill: SkillContract | undefined;
  readonly #order: InputOrder;
  /** By name, in the order of their start. */
  readonly #running = new Map<string, InputTry>();
  readonly #errors: unknown[] = [];
  /**
   * `#busyCount` counts the inputs that run or are being recorded. `#parkedCount` counts how many of these only
   * wait for a stored call.
   */
  #busyCount = 0;
  #parkedCount = 0;
  /** When a crowd of inputs last ran. */
  #crowdedAt = -Infinity;
  /** The batch has paused for a fault that may last, so one input runs alone until something succeeds. */
  #isProbing: boolean;
  #isCheap = false;
  #halt: Halt | undefined;
  /** Set while no agent announces the skill. The running calls wait for one until their deadline. */
  #absence: Halt | undefined;
  #outage: { readonly reason: string; readonly since: number } | undefined;
  /** The inputs that have failed at their first try since the last success. */
  #streak: InputTry[] = [];
  #wake = (): void => undefined;

  constructor(init: BatchRunInit) {
    const { skill, lastPause, tally, budget } = init;
    const sync = new WorkerSync({
      ...init,
      watch: this,
      isTight: () => budget.isTight,
      onReport: (name, report) => this.#running.get(name)?.noteProgress(report),
    });

    budget.isResting = () => init.window.size === 0;
    this.#init = init;
    this.#parts = { ...init, sync, watch: this };
    this.#skill = 'cause' in skill ? undefined : skill;
    this.#halt = 'cause' in skill ? skill : undefined;
    this.#isProbing = ['failures', 'model', 'service'].includes(lastPause?.cause ?? '');
    this.#order = new InputOrder(tally, lastPause?.cause === 'failures' ? lastPause.count : 0);
  }

  /** Why the batch stands still, although its inputs run. */
  get pause(): Halt | undefined {
    const { reason, since = Infinity } = this.#outage ?? {};
    return Date.now() - since >= outageMs ? { cause: 'service', reason: reason! } : this.#absence;
  }

  /** Whether a stored call waits for a person, or sleeps. */
  get hasLongWait(): boolean {
    return this.#parkedCount > 0;
  }

  describe(): Pick<BatchProgress, 'limit' | 'window' | 'parkedCount' | 'slowest'> {
    const { window, budget, tally } = this.#init;
    const slowest = this.#running.values().take(slowestMax);
    let { limit } = window;
    // A shard without a share leases none of the budget.
    if (window.size > 0 && !budget.mayStartInput() && !window.isQueueing) limit = 'budget';
    if (tally.counts.waiting === 0) limit = 'inputs';

    return {
      limit,
      window: window.size,
      parkedCount: this.#parkedCount || undefined,
      slowest: [...slowest.map(({ number, startedAt }) => ({ number, startedAt }))],
    };
  }

  /** Returns why inputs are left, unless the owner's note is the reason. */
  async run(): Promise<Halt | undefined> {
    const { agent, tally, budget, signal, lost, isOutdated } = this.#init;
    const ended = new AbortController();
    const watching = Promise.allSettled([this.#tick(ended.signal), this.#watchWorkers(ended.signal)]);
    const stopLeasing = agent.calls.serve(leaseSkill, ({ from, value }) => this.#lease(from, value));

    try {
      for (const [number, record] of tally.listUnfinished()) this.#adopt(number, record);
      await budget.renew();
      await this.#callAll();
    } finally {
      ended.abort();
      stopLeasing();
      await watching;
    }

    lost.throwIfAborted();
    if (this.#errors.length > 0) throw this.#errors[0];
    await this.#parts.sync.close();

    if (tally.counts.waiting === 0 || signal.aborted || isOutdated()) return undefined;
    if (this.#halt?.cause === 'failures') await this.#forgiveStreak();
    if (this.#halt !== undefined && this.#halt.cause !== 'budget') return this.#halt;

    const reason = budget.unstated
      ? `a model does not state its ${budget.unstated}`
      : 'its budget is used up';
    return { cause: 'budget', reason };
  }

  noteAccepted(): void {
    this.#outage = undefined;
    if (this.#init.lastPause?.cause !== 'failures') this.#isProbing = false;
  }

  noteOutage(reason: string): void {
    this.#outage = { reason, since: this.#outage?.since ?? Date.now() };
  }

  async #callAll(): Promise<void> {
    let next: Required<NextInput> | undefined;
    let startCount = 0;

    for (;;) {
      if (this.#mayStart()) next ??= await this.#readNext();
      if (next !== undefined && this.#mayStart()) {
        this.#start(next.number, next.input!);
        next = undefined;
        if (++startCount % startsOfTurn === 0) await sleep(1);
      } else if (this.#busyCount > 0 || this.#awaitsShare) {
        startCount = 0;
        await new Promise<void>((resolve) => (this.#wake = resolve));
      } else if (this.#isHalted || (next === undefined && this.#order.isEmpty)) {
        return;
      } else if (!this.#mayStart() && !(await this.#init.budget.extend()) && !this.#awaitsShare) {
        return;
      }
    }
  }

  async #readNext(): Promise<Required<NextInput> | undefined> {
    const { number, input } = this.#order.take(this.#busyCount === 0) ?? {};
    try {
      return number === undefined
        ? undefined
        : { number, input: input ?? (await this.#init.readInput(number)) };
    } catch (error) {
      this.#errors.push(error);
      return undefined;
    }
  }

  get #isHalted(): boolean {
    const { signal, isOutdated } = this.#init;
    return this.#halt !== undefined || this.#errors.length > 0 || signal.aborted || isOutdated();
  }

  /** A shard's window is closed until its feeder opens it. */
  get #awaitsShare(): boolean {
    const { window, tally } = this.#init;
    return window.size === 0 && tally.counts.waiting > 0 && !this.#isHalted;
  }

  #mayStart(): boolean {
    const { budget, window } = this.#init;
    const size = this.#isProbing || this.pause?.cause === 'service' ? 1 : window.size;

    return !this.#isHalted && this.#busyCount - this.#parkedCount < size && budget.mayStartInput();
  }

  #start(number: number, input: StoredInput): void {
    if (input.reused !== undefined) return this.#track(this.#reuse(number, input.reused));

    const { budget } = this.#init;
    const { state, idempotent, readOnly } = this.#skill!;
    const mayRepeat = state !== undefined || idempotent === true || readOnly === true;
    const current = new InputTry(this.#parts, { number, mayRepeat, isCheap: mayRepeat && this.#isCheap });

    let isParked = false;
    const calling = current.call(this.#skill!, input, (used) => {
      budget.noteInput(used);
      this.hasSucceeded = true;
      this.#isProbing = false;
      if (isParked || this.#parkedCount >= parkedMax) return;

      isParked = true;
      this.#parkedCount += 1;
      this.#wake();
    });
    this.#track(
      this.#conclude(current, calling, input).finally(() => (this.#parkedCount -= Number(isParked))),
    );
  }

  #adopt(number: number, { state }: InputRecord): void {
    const current = new InputTry(this.#parts, { number, mayRepeat: state === 'waiting', isCheap: false });
    this.#track(this.#conclude(current, current.adopt(), undefined));
  }

  async #reuse(number: number, { output, ms }: NonNullable<StoredInput['reused']>): Promise<void> {
    const { tally, storeRecord, readRound } = this.#init;
    const record = { state: 'done', ms, serial: 1, tries: 0, round: readRound() } as const;
    tally.set(number, await storeRecord(number, record, JSON.stringify(output)));
  }

  #track(work: Promise<void>): void {
    this.#busyCount += 1;
    if (this.#busyCount - this.#parkedCount > crowd.size) this.#crowdedAt = Date.now();
    work
      .catch((error: unknown) => this.#errors.push(error))
      .finally(() => {
        this.#busyCount -= 1;
        this.#wake();
      });
  }

  async #conclude(
    current: InputTry,
    calling: Promise<TryEnd>,
    input: StoredInput | undefined,
  ): Promise<void> {
    const { budget, tally } = this.#init;
    this.#running.set(current.name, current);
    const end = await calling.finally(() => this.#running.delete(current.name));
    const { outcome, used, workedMs } = end;
    this.endedCount += 1;

    if (outcome.status === 'fulfilled') {
      budget.noteInput(used);
      this.#isCheap = !budget.isLimited && tally.bill === undefined && workedMs < cheapMs;
      this.#noteSuccess(current.mayRepeat);
      return current.finish({ state: 'done', error: undefined }, outcome.value);
    }

    const { number, earlier } = current;
    const { change, hasStarted } = this.#judge(current, outcome.reason, end);
    await current.finish({ ...change, ...(!hasStarted && { tries: earlier.tries }) });
    if (change.state === 'waiting') this.#order.putBack({ number, input }, tally.find(number)!);
  }

  /** A success shows that a fault has passed. But an input with effects that fails is spent, so those wait for a probe. */
  #noteSuccess(mayRepeat: boolean): void {
    const { cause } = this.#halt ?? {};
    const mayResume = this.#skill !== undefined && (cause === 'worker' || (mayRepeat && cause !== 'budget'));
    if (mayResume) this.#halt = undefined;
    if (this.#halt?.cause !== 'failures') this.#streak = [];

    this.hasSucceeded = true;
    this.#isProbing = false;
    this.#outage = undefined;
  }

  #judge(current: InputTry, thrown: unknown, { wasRefused }: TryEnd) {
    const { signal, tally, window } = this.#init;
    const { earlier, mayRepeat } = current;
    const wasInCrowd = current.startedAt <= this.#crowdedAt && earlier.tries + 1 < crowd.triesMax;
    const verdict = judgeFailure(thrown, {
      earlier,
      mayRepeat,
      wasRefused,
      isCancelled: signal.aborted,
      isServed: this.#absence === undefined,
      isCrowded: wasInCrowd || window.isCrowded(this.#busyCount),
      doneCount: tally.counts.done,
    });

    this.#halt ??= verdict.halt;
    if (verdict.isOverload) window.shrink(this.#busyCount);
    if (verdict.isInDoubt && earlier.tries === 0) {
      const isLong = this.#streak.push(current) >= streakMax;
      if (isLong || this.#isProbing) this.#halt ??= { cause: 'failures', reason: verdict.change.error! };
    }
    return verdict;
  }

  /** Those inputs get one more try after all others. */
  async #forgiveStreak(): Promise<void> {
    const forgiven = this.#streak.filter(({ mayRepeat }) => mayRepeat);
    await Promise.all(forgiven.map((failed) => failed.forgive()));
  }

  #lease(from: string, value: unknown): Promise<LeaseAnswer> | LeaseAnswer {
    const request = leaseRequestForm.parse(value);
    const current = this.#running.get(request.name);
    return current?.keeper?.did === from ? current.lease(request) : 'wait';
  }

  /** The window, the budget and an outage all change with time. */
  async #tick(signal: AbortSignal): Promise<void> {
    for (;;) {
      await sleep(tickMs, signal);
      this.#parts.sync.tick();
      this.#init.budget.tick();
      this.#init.window.tick(this.#busyCount - this.#parkedCount);
      this.#wake();
    }
  }

  /** No event announces the last worker's departure, so a batch that stands still looks for one. */
  async #watchWorkers(signal: AbortSignal): Promise<void> {
    const { caller, order } = this.#init;
    const absence = { cause: 'worker', reason: `No agent has the skill ${order.skill}.` } as const;

    while (this.#skill !== undefined) {
      const endedBefore = this.endedCount;
      await sleep(stillMs, signal);
      this.#absence =
        this.endedCount > endedBefore || (await caller.isServed(this.#skill)) ? undefined : absence;
    }
  }
}
