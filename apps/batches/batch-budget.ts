/**
 * The slice that a batch has leased of its ledger, of which each running input leases a part. Those leases are generous while
 * together they hold at most a tenth of the slice's rest. After that, each LLM call leases only what it needs, in order of arrival.
 * An input starts only if each running one can be as dear as the dearest. So a batch usually pauses between inputs.
 */
import { sleep } from '../../client/internal.ts';
import { isUnknownCall, smallestCall, unknownCallShare } from '../../protocol/budget/grants.ts';
import { type Position, type SendSliceRequest, SliceHolder } from '../../protocol/budget/slice-holder.ts';
import {
  addSpending,
  costRounding,
  findExcess,
  maxSpending,
  type Spending,
} from '../../protocol/budget/spending.ts';
import type { Lease, LeaseRequest, TabReport } from '../../protocol/calls/index.ts';
import { nothingSpent, type SizeKind, type Spent } from '../../protocol/models/thinking.ts';

/** The lease of one running input. Only the budget changes it. */
export interface Holding {
  ceiling: Spent;
  gone: Spent;
  /** Set while the ceiling is the whole budget, only so that a call of unknown size runs alone: the total after that call. */
  estimate?: Spent | undefined;
}

export interface BatchBudgetInit {
  readonly limit: Spending;
  /** The spending that the batch's records count. */
  readonly gone: Spending;
  readonly send: SendSliceRequest;
  /** Other batches lease from the same ledger. */
  readonly isShared: boolean;
}

interface Waiter {
  readonly holding: Holding;
  readonly needs: Spending;
  answer(lease: Lease | 'held'): void;
}

const kinds = ['calls', 'tokens', 'cost'] as const;
/** Of what is left. A lost worker forfeits its leases, and a grant is far larger than most calls. */
const leasedShare = { generous: 0.1, max: 0.5 };
/** A worker then asks again, with what it uses by that time. */
const heldMs = 5_000;
/** Until an input has succeeded, nobody knows what one needs. So their number only doubles in this time. */
const doublingMs = 5_000;
/** A share of the remainder of a ledger that other batches use too. */
const sharedSpare = 0.25;
/** How often such a batch reports to the ledger, and how often if its slice is too small. */
const renewMs = { usual: 5_000, lacking: 500 };

const mapKinds = (to: (kind: keyof Spent) => number): Spent => ({
  calls: to('calls'),
  tokens: to('tokens'),
  cost: to('cost'),
});

export class BatchBudget {
  readonly isLimited: boolean;
  /** A limited kind that a model has not stated. No further call starts. */
  unstated: SizeKind | undefined;
  /** Whether no input may start for another reason. The batch then leaves the ledger to the others. */
  isResting = (): boolean => false;
  readonly #limit: Spending;
  readonly #isShared: boolean;
  readonly #holder: SliceHolder;
  readonly #limited: readonly (keyof Spent)[];
  readonly #waiters = new Set<Waiter>();
  /** The amount spent, including what the running inputs have reported. */
  #gone: Spent;
  /** The part of that which the running inputs have used, and what their leases hold beyond it. */
  #goneOfOpen = nothingSpent;
  #held = nothingSpent;
  #openCount = 0;
  #firstStartAt: number | undefined;
  #hasSucceeded = false;
  #dearestInput = nothingSpent;
  #largestNeed: Spending = {};
  #callSize: Spending | undefined;
  #renewingCount = 0;
  #renewedAt = 0;
  #isOver = false;

  private constructor({ limit, gone, send, isShared }: BatchBudgetInit) {
    this.#limit = limit;
    this.#limited = kinds.filter((kind) => limit[kind] !== undefined);
    this.#gone = mapKinds((kind) => gone[kind] ?? 0);
    this.#isShared = isShared;
    this.#holder = new SliceHolder(send, () => this.#findPosition());
    this.isLimited = this.#limited.length > 0;
  }

  /** Takes over the slice of an earlier runner. Call `renew` once its running inputs are open. */
  static async adopt(init: BatchBudgetInit): Promise<BatchBudget> {
    const budget = new BatchBudget(init);
    if (budget.#hasLedger) await budget.#holder.adopt();
    return budget;
  }

  /** A batch without a limit still tells a shared ledger what it spends, because a retry may set a limit. */
  get #hasLedger(): boolean {
    return this.isLimited || this.#isShared;
  }

  /** Whether LLM calls wait for the leases of others. */
  get isTight(): boolean {
    return this.#waiters.size > 0;
  }

  /** Counts what an input has needed to succeed, or to reach a long wait. */
  noteInput(used: Spending): void {
    const { calls = 0, tokens = 0, cost = 0 } = used;
    this.#hasSucceeded = true;
    this.#dearestInput = maxSpending(this.#dearestInput, used) as Spent;
    if (calls > 0 && tokens > 0) this.#callSize ??= { tokens: tokens / calls, cost: cost / calls };
  }

  mayStartInput(): boolean {
    if (!this.isLimited) return true;
    if (this.unstated !== undefined || this.isTight) return false;

    const ageMs = Date.now() - (this.#firstStartAt ?? Date.now());
    if (!this.#hasSucceeded && this.#openCount >= 2 ** Math.floor(ageMs / doublingMs)) return false;

    return this.#coversInput;
  }

  /** Reports to the ledger, and leases a new slice. */
  async renew(): Promise<void> {
    if (!this.#hasLedger) return;

    this.#renewingCount += 1;
    await this.#holder.update().finally(() => {
      this.#renewingCount -= 1;
      this.#renewedAt = Date.now();
    });
    this.#serveWaiters(false);
  }

  /** Call it if no input runs and none may start. Resolves with `false` if the budget is used up. */
  async extend(): Promise<boolean> {
    await this.renew();
    if (this.#holder.slice.state !== 'held') return this.mayStartInput();

    await sleep(renewMs.lacking);
    return true;
  }

  /**
   * Other batches get only the budget that this batch has given back, and they wait for this batch only while it
   * reports.
   */
  tick(): void {
    const everyMs = this.isTight || !this.#coversInput ? renewMs.lacking : renewMs.usual;
    if (this.#isShared && Date.now() - this.#renewedAt >= everyMs) this.#renewSoon();
  }

  /** Returns the slice to the ledger. Call it when no input is open. */
  async giveBack(): Promise<void> {
    this.#isOver = true;
    await this.renew();
  }

  /** @param adopted the lease of an earlier runner. The budget has counted its `gone` already. */
  open(adopted?: { readonly ceiling: Spending; readonly gone: Spending }): Holding {
    const gone = mapKinds((kind) => adopted?.gone[kind] ?? 0);
    const holding = { gone, ceiling: gone };
    this.#openCount += 1;
    this.#firstStartAt ??= Date.now();
    this.#goneOfOpen = addSpending(this.#goneOfOpen, gone) as Spent;

    if (adopted !== undefined) this.#set(holding, adopted.ceiling);
    return holding;
  }

  /** Gives an input as much as any has needed, if that is spare. Otherwise it asks before its first LLM call. */
  offer(holding: Holding): void {
    const isSpare = this.isLimited && this.#hasRoom(holding, this.#largestNeed, leasedShare.generous);
    if (isSpare) this.#set(holding, this.#largestNeed);
  }

  describe(holding: Holding): Lease | undefined {
    return this.isLimited ? this.#describe(holding, false) : undefined;
  }

  /** Resolves with `held` if other inputs hold for too long what it needs. */
  async lease(
    holding: Holding,
    { uses, needs, report }: Omit<LeaseRequest, 'name'>,
  ): Promise<Lease | 'held'> {
    // A running call of unknown size uses all tokens and cost of its lease.
    const { tokens = 0, cost = 0 } = findExcess(holding.ceiling, uses);
    if (tokens + cost > costRounding) holding.estimate = undefined;

    this.note(holding, report);
    this.#set(holding, uses);
    if (needs === undefined) {
      this.#serveWaiters();
      return this.#describe(holding, true);
    }

    const { promise, resolve } = Promise.withResolvers<Lease | 'held'>();
    const waiter = { holding, needs, answer: resolve };
    this.#waiters.add(waiter);
    this.#serveWaiters();
    if (!this.#waiters.has(waiter)) return promise;

    const timer = setTimeout(() => this.#waiters.delete(waiter) && resolve('held'), heldMs);
    return promise.finally(() => clearTimeout(timer));
  }

  note(holding: Holding, { gone = {}, callSize, unstated = [] }: TabReport): void {
    this.unstated ??= unstated.find((kind) => this.#limited.includes(kind));
    if (callSize !== undefined) this.#callSize = maxSpending(this.#callSize ?? {}, callSize);

    this.#set(holding, holding.ceiling, maxSpending(holding.gone, gone));
    if (!this.#hasSucceeded) this.#dearestInput = maxSpending(this.#dearestInput, gone) as Spent;
  }

  /** What counts as used if the input never reports again. */
  findForfeit({ ceiling, gone, estimate = ceiling }: Holding): Spent {
    const sizes = mapKinds((kind) => Math.max(gone[kind], Math.min(ceiling[kind], estimate[kind])));
    return { ...sizes, calls: ceiling.calls };
  }

  /** Returns the input's usage. If the input has not reported, its lease counts as used. */
  close(holding: Holding, hasReported: boolean): Spent {
    const gone = hasReported ? holding.gone : this.findForfeit(holding);
    this.#set(holding, gone, gone);
    this.#goneOfOpen = mapKinds((kind) => this.#goneOfOpen[kind] - gone[kind]);
    this.#openCount -= 1;

    for (const waiter of this.#waiters) {
      if (waiter.holding === holding && this.#waiters.delete(waiter)) waiter.answer('held');
    }
    this.#serveWaiters();
    return gone;
  }

  get #coversInput(): boolean {
    const expected = this.#expect(this.#openCount + 1);
    return this.#limited.every(
      (kind) =>
        expected[kind] <= this.#findCeiling(kind) + costRounding && this.#findRest(kind) > costRounding,
    );
  }

  /** What is gone in the end if so many inputs run, and each is as dear as the dearest. */
  #expect(inputCount: number): Spent {
    return mapKinds(
      (kind) => this.#gone[kind] - this.#goneOfOpen[kind] + inputCount * this.#dearestInput[kind],
    );
  }

  #findPosition(): Position {
    const base = { limit: this.#limit, used: this.#gone };
    if (this.#isOver || (this.#openCount === 0 && this.isResting())) return base;

    const spare = this.#isShared ? sharedSpare : 1;
    const leased = mapKinds((kind) => this.#gone[kind] + Math.max(0, this.#held[kind]));
    const [waiter] = this.#waiters;
    if (waiter !== undefined) {
      const needs = addSpending(leased, findExcess(waiter.needs, waiter.holding.ceiling));
      return { ...base, spare, needs, uses: leased };
    }

    // The running inputs keep the budget that they are expected to need, so that another batch does not start inputs on
    // that budget.
    const expected = this.#expect(this.#openCount);
    const kept = mapKinds((kind) => Math.min(expected[kind], this.#holder.slice.ceiling[kind] ?? 0));
    const needs = maxSpending(this.#expect(this.#openCount + 1), addSpending(leased, smallestCall));
    return { ...base, spare, needs, uses: maxSpending(leased, kept) };
  }

  #renewSoon(): void {
    // If it fails, the runner has lost the batch, and its attempt ends.
    if (this.#renewingCount === 0) void Promise.allSettled([this.renew()]);
  }

  #serveWaiters(mayRenew = true): void {
    for (const waiter of this.#waiters) {
      const lease = this.#grant(waiter);
      if (lease === 'beyond-slice' && (mayRenew || this.#holder.slice.state !== 'held')) this.#renewSoon();
      if (typeof lease === 'string') return;

      this.#waiters.delete(waiter);
      waiter.answer(lease);
    }
  }

  #grant({ holding, needs }: Waiter): Lease | 'held' | 'beyond-slice' {
    if (this.unstated !== undefined) return this.#describe(holding, true);
    if (this.#renewingCount > 0) return 'held';

    const doubled = mapKinds((kind) => 2 * (needs[kind] ?? 0));
    const generous = maxSpending(this.#largestNeed, doubled);
    if (this.#hasRoom(holding, generous, leasedShare.generous)) {
      this.#largestNeed = generous;
      this.#set(holding, generous);
      return this.#describe(holding, false);
    }

    // A call that does not fit waits for the running calls. It then gets the rest of the budget, and runs alone.
    const isHeld = this.#limited.some((kind) => this.#findHeldByOthers(holding, kind) > costRounding);
    if (isHeld && !this.#hasRoom(holding, needs, leasedShare.max)) return 'held';
    if (this.#holder.slice.state !== 'last' && !this.#hasRoom(holding, needs, 1)) return 'beyond-slice';

    if (isUnknownCall(needs)) {
      holding.estimate ??= mapKinds(
        (kind) => holding.ceiling[kind] + unknownCallShare * this.#findRest(kind),
      );
    }

    const findMost = (kind: keyof Spent) => holding.gone[kind] + this.#findRest(kind);
    const ceiling = mapKinds((kind) => Math.min(needs[kind] ?? 0, findMost(kind)));
    this.#set(holding, maxSpending(holding.ceiling, ceiling));
    return this.#describe(holding, true);
  }

  #hasRoom(holding: Holding, ceiling: Spending, share: number): boolean {
    return this.#limited.every((kind) => {
      const held = this.#findHeldByOthers(holding, kind) + (ceiling[kind] ?? 0) - holding.gone[kind];
      // The number of calls is exact, so it needs no reserve.
      const usable = kind === 'calls' && share === leasedShare.max ? 1 : share;
      return held <= usable * this.#findRest(kind) + costRounding;
    });
  }

  #findRest(kind: keyof Spent): number {
    return Math.max(0, this.#findCeiling(kind) - this.#gone[kind]);
  }

  #findCeiling(kind: keyof Spent): number {
    const limit = this.#limit[kind];
    return limit === undefined ? Infinity : Math.min(limit, this.#holder.slice.ceiling[kind] ?? 0);
  }

  #findHeldByOthers({ ceiling, gone }: Holding, kind: keyof Spent): number {
    return this.#held[kind] - (ceiling[kind] - gone[kind]);
  }

  /** Keeps the sums. A lease holds nothing of a kind without a limit. */
  #set(holding: Holding, ceiling: Spending, gone: Spending = holding.gone): void {
    const before = { ...holding };
    holding.gone = mapKinds((kind) => gone[kind] ?? 0);
    holding.ceiling = mapKinds((kind) =>
      Math.max(holding.gone[kind], this.#limit[kind] === undefined ? 0 : (ceiling[kind] ?? 0)),
    );

    const added = findExcess(holding.gone, before.gone);
    const heldOf = (state: Holding, kind: keyof Spent) => state.ceiling[kind] - state.gone[kind];
    this.#gone = addSpending(this.#gone, added) as Spent;
    this.#goneOfOpen = addSpending(this.#goneOfOpen, added) as Spent;
    this.#held = mapKinds((kind) => this.#held[kind] + heldOf(holding, kind) - heldOf(before, kind));
  }

  #describe({ ceiling }: Holding, isTight: boolean): Lease {
    const limited = this.#limited.map((kind) => [kind, ceiling[kind]]);
    return { ceiling: Object.fromEntries(limited), callSize: this.#callSize, isTight };
  }
}
