/**
 * The budget that the accounts of a batch's inputs share. Each LLM call in flight counts as its grant, or without one as
 * the largest call so far, and each running input as the dearest one. So a batch usually pauses between inputs, and wastes none.
 */
import { type Account, type AccountPool, GrantWaiters } from '../../client/internal.ts';
import { type Room, smallestCall } from '../../protocol/budget/grants.ts';
import { addSpending, findRemainder, type Spending } from '../../protocol/budget/spending.ts';
import type { SizeKind, Spent } from '../../protocol/models/thinking.ts';

type OpenAccount = Pick<Account, 'spent' | 'callingCount' | 'granted'>;

const kinds = ['calls', 'tokens', 'cost'] as const;
/** A crash forfeits at most one such share, beside the calls in flight. */
const shareCount = 50;
/** Costs are sums of floats. */
const rounding = 1e-9;

const mapKinds = (to: (kind: keyof Spent) => number) =>
  Object.fromEntries(kinds.map((kind) => [kind, to(kind)])) as Spent;

export const maxSpent = (a: Spent, b: Spending): Spent => mapKinds((kind) => Math.max(a[kind], b[kind] ?? 0));

export class BatchBudget implements AccountPool {
  readonly open = new Set<OpenAccount>();
  readonly waiters = new GrantWaiters();
  readonly isLimited: boolean;
  spent: Spent;
  /** A limited kind that a model has not stated. No further call starts. */
  unstated: SizeKind | undefined;
  readonly #limit: Spending;
  #ceiling: Spent;
  #largestCall: Spent | undefined;
  #dearestInput: Spent | undefined;
  #storing: Promise<void> | undefined;

  constructor(limit: Spending, spent: Spent) {
    this.isLimited = kinds.some((kind) => limit[kind] !== undefined);
    this.spent = spent;
    this.#limit = limit;
    this.#ceiling = spent;
  }

  /** Counts what an input has needed to succeed, or to reach a long wait. */
  noteInput(bill: Spent): void {
    this.#dearestInput = maxSpent(this.#dearestInput ?? bill, bill);
    if (bill.calls > 0) this.#largestCall ??= mapKinds((kind) => bill[kind] / bill.calls);
  }

  /** Until one input has succeeded, they run one at a time. */
  mayStartInput(): boolean {
    const dearest = this.#dearestInput;
    if (!this.isLimited) return true;
    if (this.unstated !== undefined) return false;
    if (dearest === undefined) return this.open.size === 0 && this.#fits(this.#findHeld(1));

    // An account's `spent` counts its calls in flight, but not their size.
    const known = { ...this.spent, calls: this.#findHeld(0).calls };
    const findRest = (kind: keyof Spent) =>
      this.open.values().reduce((sum, { spent }) => sum + Math.max(0, dearest[kind] - spent[kind]), 0);
    return this.#fits(mapKinds((kind) => known[kind] + findRest(kind) + dearest[kind]));
  }

  /** A crash forfeits the grants, which are far larger than most calls. So calls that run together hold at most half of the rest. */
  get room(): Room {
    const isHeld = this.#callingCount > 0;
    const held = this.#findHeld(0);
    const rest = findRemainder(this.#limit, this.spent);
    const spared = (kind: keyof Spent) => (isHeld && kind !== 'calls' ? (rest[kind] ?? 0) / 2 : 0);
    return {
      free: findRemainder(
        this.#limit,
        mapKinds((kind) => held[kind] + spared(kind)),
      ),
      isHeld,
    };
  }

  judge(takesGrant: boolean): 'open' | 'wait' | 'used-up' {
    if (this.unstated !== undefined) return 'used-up';
    if (takesGrant && this.#findHeld(1).calls <= (this.#limit.calls ?? Infinity)) return 'open';

    const isSized = this.#largestCall !== undefined || (this.#limit.tokens ?? this.#limit.cost) === undefined;
    const isAlone = this.#callingCount === 0;
    if (this.#fits(this.#findHeld(1))) return isSized || isAlone ? 'open' : 'wait';
    return isAlone ? 'used-up' : 'wait';
  }

  charge(added: Spending): void {
    const { calls = 0, tokens } = added;
    // A call that was cancelled states no size.
    const assumed = tokens === undefined && calls > 0 ? this.#largestCall : undefined;
    this.spent = addSpending(
      this.spent,
      assumed ? mapKinds((kind) => calls * assumed[kind]) : added,
    ) as Spent;
    if (calls === 0 || tokens === undefined) return;

    const call = mapKinds((kind) => (added[kind] ?? 0) / calls);
    this.#largestCall = maxSpent(this.#largestCall ?? call, call);
  }

  noteOutage(): void {}

  noteUnstated(kind: SizeKind): void {
    if (this.#limit[kind] !== undefined) this.unstated = kind;
  }

  /** Resolves when the keepers know of at least what the admitted calls will spend. */
  secure(store: (ceiling: Spent) => Promise<void>): Promise<void> | undefined {
    const held = this.#findHeld(0);
    if (kinds.some((kind) => this.#limit[kind] !== undefined && held[kind] > this.#ceiling[kind])) {
      this.#ceiling = mapKinds((kind) => {
        const share = (this.#limit[kind] ?? 0) / shareCount;
        return held[kind] + (kind === 'cost' ? share : Math.floor(share));
      });
      this.#storing = store(this.#ceiling);
    }
    return this.#storing;
  }

  get #callingCount(): number {
    return this.open.values().reduce((sum, { callingCount }) => sum + callingCount, 0);
  }

  /** What is spent once the calls in flight, and so many more, have ended. */
  #findHeld(moreCount: number): Spent {
    const granted = [...this.open].map(({ granted }) => granted);
    const grants = granted
      .map(({ count, sum }): Spending => ({ ...sum, calls: count }))
      .reduce(addSpending, {});
    const otherCount = this.#callingCount + moreCount - (grants.calls ?? 0);
    const call = this.#largestCall ?? smallestCall;
    return mapKinds((kind) => this.spent[kind] + (grants[kind] ?? 0) + otherCount * call[kind]);
  }

  #fits(amount: Spent): boolean {
    return kinds.every((kind) => amount[kind] <= (this.#limit[kind] ?? Infinity) + rounding);
  }
}
