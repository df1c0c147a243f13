/**
 * Keeps an account in a ledger, so that its budget outlives its process. Before an LLM call starts, the keepers have what is
 * spent and what the running calls may use. `python/ampmesh/thinking/account_lease.py` does the same.
 */
import type { CallDemand } from '../../protocol/budget/grants.ts';
import { type Position, type SendSliceRequest, SliceHolder } from '../../protocol/budget/slice-holder.ts';
import { addSpending, findExcess, maxSpending, type Spending } from '../../protocol/budget/spending.ts';
import type { Spent } from '../../protocol/models/thinking.ts';

/** The sums that the account of this attempt has counted. */
export interface AccountSums {
  /** With the number of the running calls. */
  readonly spent: Spent;
  readonly callingCount: number;
  /** The size of the calls that have stated none, if this process were lost now. */
  readonly unseen: Spending;
}

export class AccountLease {
  readonly #budget: Spending;
  readonly #holder: SliceHolder;
  #readSums: (() => AccountSums) | undefined;
  /** The calls that were running when an earlier attempt ended, and whose size nobody has reported since. */
  #lost: Spending = {};
  #largestCall: Spending | undefined;
  #storing: Promise<unknown> | undefined;

  constructor(send: SendSliceRequest, budget: Spending) {
    this.#budget = budget;
    this.#holder = new SliceHolder(send, () => this.#findPosition());
  }

  /** The amount that the lost calls count against the budget. */
  get forfeited(): Spending {
    const { calls = 0, ...size } = this.#lost;
    const { tokens = 0, cost = 0 } = this.#largestCall ?? {};
    return maxSpending(size, { tokens: calls * tokens, cost: calls * cost });
  }

  /** The amount that is reserved for a running call if nobody can cap its size. */
  get usualCall(): CallDemand | undefined {
    const { tokens, cost = 0 } = this.#largestCall ?? {};
    const limitsSize = (this.#budget.tokens ?? this.#budget.cost) !== undefined;
    return limitsSize && tokens !== undefined ? { tokens, cost, promptTokens: tokens } : undefined;
  }

  /** Returns what earlier attempts have spent, with the number of their lost calls. */
  async adopt(): Promise<Spending | undefined> {
    const { serial, used, ceiling } = await this.#holder.adopt();
    if (serial === 0) return undefined;

    this.#lost = findExcess(ceiling, used);
    this.#noteSize(used);
    return { ...used, calls: ceiling.calls ?? 0 };
  }

  /** Counts a size, or calls of unknown size, that an earlier attempt may have spent without a record. */
  forfeit(size: Spending): void {
    this.#lost = addSpending(this.#lost, size);
  }

  follow(readSums: () => AccountSums): void {
    this.#readSums = readSums;
  }

  /** Resolves with whether the keepers have the present sums. Without a budget, they learn only that calls were made. */
  async secure(): Promise<boolean> {
    if (this.#isLimited || this.#storing === undefined) this.#storing = this.#holder.update();

    const [stored] = await Promise.allSettled([this.#storing]);
    return stored.status === 'fulfilled';
  }

  /** @param isAdopted an earlier attempt has admitted the call whose size this adds */
  note(added: Spending, isAdopted: boolean): void {
    const { calls: lostCount = 0 } = this.#lost;
    if (isAdopted && lostCount > 0) {
      const rest = Object.entries(this.#lost).map(([kind, all]) => [
        kind,
        (all * (lostCount - 1)) / lostCount,
      ]);
      this.#lost = Object.fromEntries(rest);
    }

    this.#noteSize(added);
    if (this.#isLimited) void this.secure();
  }

  get #isLimited(): boolean {
    return Object.values(this.#budget).some((limit) => limit !== undefined);
  }

  #noteSize({ calls = 0, tokens = 0, cost = 0 }: Spending): void {
    if (calls === 0 || tokens === 0) return;

    this.#largestCall = maxSpending(this.#largestCall ?? {}, { tokens: tokens / calls, cost: cost / calls });
  }

  #findPosition(): Position {
    if (this.#readSums === undefined) return { limit: this.#budget };

    const { spent, callingCount, unseen } = this.#readSums();
    const used = { ...spent, calls: Math.max(0, spent.calls - callingCount - (this.#lost.calls ?? 0)) };
    return { limit: this.#budget, used, uses: [unseen, this.forfeited].reduce(addSpending, spent) };
  }
}
