/** One try of one input: its call, its lease and its records. */
import { type CallKeeper, type CallKeeping, type ServiceWatch, Tab } from '../../client/internal.ts';
import { addSpending, costRounding, findExcess } from '../../protocol/budget/spending.ts';
import type { KeptTerms, LeaseAnswer, LeaseRequest, TabReport } from '../../protocol/calls/index.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { addBills, type Bill, findAddedBill, shortenBill } from '../../protocol/models/bill.ts';
import { nothingSpent, type Spent } from '../../protocol/models/thinking.ts';
import type { BatchBudget, Holding } from './batch-budget.ts';
import type { BatchTally } from './batch-tally.ts';
import { type BatchCaller, callInput, timeoutMsOf, writeOutput } from './call-input.ts';
import type { InputRecord, OpenTry, StoredInput } from './stored-batch.ts';
import type { WorkerSync } from './worker-sync.ts';

/** The context that all tries in one attempt at a batch share. */
export interface TryParts extends Omit<BatchCaller, 'skill'> {
  readonly fencing: number;
  readonly tally: BatchTally;
  readonly budget: BatchBudget;
  readonly sync: WorkerSync;
  readonly watch: ServiceWatch;
  /** Aborts if this runner has lost the batch. */
  readonly lost: AbortSignal;
  /** The number of the owner's latest retry. */
  readRound(): number;
  /** Resolves with what is stored, which is a failure if the output has found no room. */
  storeRecord(number: number, record: InputRecord, output?: string): Promise<InputRecord>;
}

export interface TryInit {
  readonly number: number;
  readonly mayRepeat: boolean;
  /** Repeating it would cost nothing, so no record precedes its call. */
  readonly isCheap: boolean;
}

export interface TryEnd {
  /** The output is JSON text. */
  readonly outcome: PromiseSettledResult<string>;
  readonly used: Spent;
  /** The time in the worker, if that states it. Otherwise it includes the waits for the nodes and the keepers. */
  readonly workedMs: number;
  /** The batch's budget has refused one of its LLM calls. */
  readonly wasRefused: boolean;
}

export class InputTry implements CallKeeping {
  readonly number: number;
  readonly mayRepeat: boolean;
  /** The input's record from before this try. */
  readonly earlier: InputRecord;
  readonly #parts: TryParts;
  readonly #holding: Holding;
  #record: InputRecord;
  #open: OpenTry;
  #isCheap: boolean;
  #storing: Promise<unknown> = Promise.resolve();
  #leaseSerial = 0;
  #wasRefused = false;
  #hasReported = false;
  #tookMs: number | undefined;
  #isEnded = false;
  #tab: Tab | undefined;

  constructor(parts: TryParts, { number, mayRepeat, isCheap }: TryInit) {
    const { tally, budget } = parts;
    this.number = number;
    this.mayRepeat = mayRepeat;
    this.earlier = tally.find(number) ?? { state: 'waiting', serial: 0, round: 0, tries: 0 };
    this.#parts = parts;
    this.#isCheap = isCheap;

    const { open, serial } = this.earlier;
    this.#open = open ?? { name: `${number}.${serial}`, startedAt: Date.now() };
    this.#holding = budget.open(open && { ceiling: open.ceiling ?? {}, gone: open.bill ?? {} });
    this.#record = { ...this.earlier, state: 'running' };
    tally.set(number, this.#record);
  }

  get name(): string {
    return this.#open.name;
  }

  get startedAt(): number {
    return this.#open.startedAt;
  }

  get keeper(): CallKeeper | undefined {
    return this.#open.keeper;
  }

  /** @param onWaiting is called when a stored call begins a long wait */
  call(skill: BatchCaller['skill'], input: StoredInput, onWaiting: (used: Spent) => void): Promise<TryEnd> {
    const { agent, budget, watch } = this.#parts;
    const tab = new Tab(agent, {
      lease: budget.describe(this.#holding),
      watch,
      requestLease: (request) => this.lease(request),
    });
    this.#tab = tab;

    const { output, ...ids } = callInput(
      { ...this.#parts, skill, signal: this.#signal },
      {
        ...input,
        number: this.number,
        isRetry: this.earlier.tries > 0,
        account: tab.account,
        keeping: this,
        onWaiting() {
          tab.giveBack();
          onWaiting(tab.account.spent);
        },
      },
    );
    this.#record = { ...this.#record, ...ids };
    // A stored call outlives this runner, so the next one must know that the bill lacks a part. The last record fails too.
    if (ids.call !== undefined && !this.#isCheap) void Promise.allSettled([this.#storeOpen()]);
    return this.#await(output);
  }

  /** Continues the call of an earlier runner. */
  adopt(): Promise<TryEnd> {
    const { sync, order } = this.#parts;
    const { name, mayRepeat } = this;
    const keeper = this.keeper!;
    sync.open(keeper.did, name);

    const adopting = sync.adopt(keeper, {
      name,
      mayRepeat,
      skill: order.skill,
      signal: this.#signal,
      timeoutMs: timeoutMsOf(order),
      onReport: (report) => this.onReport(report),
    });
    return this.#await(adopting.then(writeOutput));
  }

  async prepare(keeper?: CallKeeper): Promise<KeptTerms> {
    const { sync, budget, fencing } = this.#parts;
    if (this.keeper !== undefined) sync.drop(this.keeper.did, this.name);
    if (keeper !== undefined) {
      sync.open(keeper.did, this.name);
      budget.offer(this.#holding);
    }

    this.#open = { ...this.#open, keeper };
    // The next runner must know where this call may have acted, and what it may spend.
    if (!this.#isCheap) await this.#storeOpen();
    return { name: this.name, fencing, lease: budget.describe(this.#holding) };
  }

  async lease(request: Omit<LeaseRequest, 'name'>): Promise<LeaseAnswer> {
    if (this.#isEnded || request.serial <= this.#leaseSerial) return 'held';
    this.#leaseSerial = request.serial;
    this.#addToBill(request.report);

    const answer = await this.#parts.budget.lease(this.#holding, request);
    if (answer === 'held' || request.needs === undefined) return answer;
    if (this.#isEnded) return 'held';

    const [stored] = await Promise.allSettled([this.#storeOpen()]);
    return stored.status === 'fulfilled' ? answer : 'wait';
  }

  /** Stores what a long call has used so far. */
  noteProgress(report: TabReport): void {
    if (this.#isEnded || report.bill?.calls === this.#open.bill?.calls) return;

    this.#note(report);
    // The last record fails too, and ends the attempt.
    void Promise.allSettled([this.#storeOpen()]);
  }

  onReport(report: TabReport, tookMs?: number): void {
    this.#note(report);
    this.#tookMs = tookMs;
    this.#hasReported = true;
  }

  /** Stores the outcome. The input's worker may then forget the outcome. */
  async finish(change: Partial<InputRecord> & Pick<InputRecord, 'state'>, output?: string): Promise<void> {
    const { tally, sync } = this.#parts;
    const facts = { ms: Date.now() - this.startedAt, tries: this.earlier.tries + 1, open: undefined };
    tally.set(this.number, await this.#store({ ...facts, ...change }, output));

    if (this.keeper !== undefined) sync.release(this.keeper.did, this.name);
  }

  /** Lets an input that has failed wait again. */
  async forgive(): Promise<void> {
    await this.#store({ state: 'waiting' });
    this.#parts.tally.set(this.number, this.#record);
  }

  /** A call that may have a side effect is not interrupted, so that its outcome is known. */
  get #signal(): AbortSignal {
    return this.mayRepeat ? this.#parts.signal : this.#parts.lost;
  }

  async #await(output: Promise<string>): Promise<TryEnd> {
    const { sync, budget, lost } = this.#parts;
    const [outcome] = await Promise.allSettled([output]);
    const own = await this.#tab?.close();
    lost.throwIfAborted();

    const { keeper } = this;
    const facts = fieldsOf(outcome.status === 'rejected' && fieldsOf(outcome.reason).facts);
    if (keeper === undefined || facts.outcome === 'not-started') {
      this.onReport(own ?? {});
    } else if (!this.#hasReported) {
      const report = facts.lostCount === undefined ? await sync.end(keeper.did, this.name) : undefined;
      lost.throwIfAborted();
      if (report === undefined) this.#addBill({ ...nothingSpent, byAgent: {}, unknown: [keeper.name] });
      else this.onReport(report);
    }

    this.#isEnded = true;
    const used = budget.close(this.#holding, this.#hasReported);
    const unbilled = budget.isLimited ? findExcess(used, this.#open.bill ?? {}) : {};
    if (Object.values(unbilled).some((amount) => amount > costRounding)) {
      this.#record = { ...this.#record, forfeited: addSpending(this.#record.forfeited ?? {}, unbilled) };
    }
    const workedMs = this.#tookMs ?? Date.now() - this.startedAt;
    return { outcome, used, workedMs, wasRefused: this.#wasRefused };
  }

  #note(report: TabReport): void {
    this.#addToBill(report);
    this.#parts.budget.note(this.#holding, report);
  }

  /** A report has the whole bill of this try. */
  #addToBill({ bill, hasRefused = false }: TabReport): void {
    this.#wasRefused ||= hasRefused;
    if (bill === undefined || bill.calls < (this.#open.bill?.calls ?? 0)) return;

    this.#addBill(findAddedBill(bill, this.#open.bill));
    this.#open = { ...this.#open, bill };
  }

  #addBill(added: Bill): void {
    this.#record = { ...this.#record, bill: shortenBill(addBills(this.#record.bill, added)!) };
    this.#parts.tally.addBill(added);
  }

  #storeOpen(): Promise<unknown> {
    const { budget } = this.#parts;
    const ceiling = budget.isLimited ? budget.findForfeit(this.#holding) : undefined;
    this.#isCheap = false;
    return this.#store({ state: this.mayRepeat ? 'waiting' : 'running', open: { ...this.#open, ceiling } });
  }

  #store(change: Partial<InputRecord>, output?: string): Promise<InputRecord> {
    const { storeRecord, readRound } = this.#parts;
    const record = { ...this.#record, ...change, round: readRound(), serial: this.#record.serial + 1 };
    this.#record = record;

    const storing = this.#storing.then(() => storeRecord(this.number, record, output));
    this.#storing = storing;
    return storing;
  }
}
