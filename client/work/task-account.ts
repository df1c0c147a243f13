/**
 * The account of one task, which its worker holds. The award's budget then also limits `self.llm` and all nested work,
 * and outlives a requester that moves. `work.spend` and `work.left` are views of it.
 */

import {
  type Amount,
  addAmounts,
  amountMax,
  type Ceiling,
  fitsCeiling,
  mapAmount,
  nothing,
} from '../../protocol/budget/amount.ts';
import { addSpending, type Spending } from '../../protocol/budget/spending.ts';
import type { AccountAddress } from '../../protocol/calls/index.ts';
import { nothingSpent, type Spent } from '../../protocol/models/thinking.ts';
import { toSpending, toStatedAmount } from '../../protocol/work/index.ts';
import { type Agent, makeId } from '../connection/index.ts';
import { Account, sendReport } from '../thinking/index.ts';

export interface TaskAccountInit {
  /** The requester's account, which gets all reports too. */
  readonly outer?: AccountAddress | undefined;
  /** If this is absent, the work reports only to the requester's account. */
  readonly ceiling?: Ceiling | undefined;
  /** The handler reports all its LLM calls. Any other has an unknown bill, unless it calls `spend`. */
  readonly isMetered?: boolean | undefined;
}

const noUsage = { calls: 0, unknown: [] };

export class TaskAccount {
  /** For the handler's scope. */
  readonly address: AccountAddress | undefined;
  readonly #agent: Agent;
  readonly #ceiling: Ceiling;
  readonly #account: Account | undefined;
  readonly #init: TaskAccountInit;
  /** The amount that the handler has stated with `spend`. It counts as one thought. */
  #stated = nothing;
  #thought: string | undefined;

  constructor(agent: Agent, init: TaskAccountInit) {
    const { outer, ceiling } = init;
    this.#init = init;
    this.#agent = agent;
    this.#ceiling = ceiling ?? {};
    this.#account = ceiling && new Account(agent, { outer, budget: toSpending(ceiling) });
    this.address = this.#account?.address ?? outer;
  }

  /** Whether this budget, or an outer one, has refused an LLM call. */
  get hasRefused(): boolean {
    return this.#account?.hasRefused === true;
  }

  left(): Amount {
    const spent = this.#spent;
    return mapAmount((kind) => Math.max(0, (this.#ceiling[kind] ?? amountMax) - spent[kind]));
  }

  /** Returns false, and charges nothing, if the amount exceeds what is left. */
  spend(amount: Amount): boolean {
    if (!fitsCeiling(amount, this.left())) return false;

    this.state(addAmounts(this.#stated, amount));
    return true;
  }

  /** The outer accounts have had the reports of the earlier process. */
  resume(spent: Spending): void {
    this.#account?.resume(addSpending(this.#account.spent, spent));
  }

  /** Charges the total that the handler has spent by itself, even beyond the budget. */
  state(total: Amount): void {
    this.#stated = total;
    this.#thought ??= makeId();
    void this.#report('alive');
  }

  /**
   * Resolves when the outer accounts have the whole bill. The result has `calls` only if that count is known to be
   * exact.
   */
  async close(isCancelled = false): Promise<Amount> {
    const { outer, isMetered } = this.#init;
    const account = this.#account;
    if (!isMetered) account?.addUnmetered(this.#agent.name);
    // The requester takes a worker that has never reported for unknown.
    else if (account !== undefined && outer !== undefined) this.#thought ??= makeId();

    if (this.#thought !== undefined) await this.#report('end');
    if (account === undefined) return this.#stated;

    const closeReason = isCancelled ? 'left' : 'closed';
    const { calls, unknown } = (await account.close(closeReason)) ?? noUsage;
    return { ...this.#spent, ...(unknown.length === 0 && { calls }) };
  }

  get #spent(): Amount {
    if (this.#account === undefined) return this.#stated;
    return { ...toStatedAmount(this.#account.spent), timeMs: this.#stated.timeMs };
  }

  #report(step: 'alive' | 'end'): Promise<unknown> | undefined {
    const { address } = this;
    const spent: Spent = { ...nothingSpent, ...toSpending(this.#stated) };
    const report = { step, thought: this.#thought!, name: this.#agent.name, spent };
    return address && sendReport(this.#agent, address, { ...report, isLimited: address.isLimited });
  }
}
