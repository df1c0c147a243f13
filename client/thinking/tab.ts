/**
 * The account of one input of a batch. It admits LLM calls within a lease of the batch's budget, and asks the runner only
 * for a larger lease. A worker that keeps the call has the tab, and otherwise the runner has. `python/ampmesh/thinking/tab.py` does the same.
 */
import { type CallDemand, smallestCall, unknownCall } from '../../protocol/budget/grants.ts';
import {
  addSpending,
  costRounding,
  findExcess,
  maxSpending,
  type Spending,
} from '../../protocol/budget/spending.ts';
import type { Lease, LeaseAnswer, LeaseRequest, TabReport } from '../../protocol/calls/index.ts';
import type { SizeKind, ThinkingReport } from '../../protocol/models/thinking.ts';
import type { Agent } from '../connection/index.ts';
import { Account, type AccountPool } from './account.ts';

/** Learns whether the models' services work. */
export interface ServiceWatch {
  noteAccepted(): void;
  noteOutage(reason: string): void;
}

export interface TabInit {
  /** Absent without a budget. */
  readonly lease: Lease | undefined;
  readonly watch: ServiceWatch;
  /** Requests a lease. The promise never rejects. */
  requestLease(request: Omit<LeaseRequest, 'name'>): Promise<LeaseAnswer>;
}

export class Tab implements AccountPool {
  readonly account: Account;
  readonly #init: TabInit;
  readonly #unstated = new Set<SizeKind>();
  #lease: Lease | undefined;
  #largestCall: Spending | undefined;
  /** `away`: no runner has answered. */
  #state: 'open' | 'asking' | 'away' = 'open';
  /** The kinds in which the ceiling is all that the budget has left. */
  #lastKinds: readonly string[] = [];
  #owesReport = false;
  #serial = 0;
  #isClosed = false;

  constructor(agent: Agent, init: TabInit) {
    this.#init = init;
    this.#lease = init.lease;
    this.account = new Account(agent, { pool: this });
  }

  get ceiling(): Spending | undefined {
    return this.#lease?.ceiling;
  }

  get usualCall(): CallDemand | undefined {
    if ((this.ceiling?.tokens ?? this.ceiling?.cost) === undefined) return undefined;

    const { tokens, cost = 0 } = this.#callSize ?? {};
    return tokens === undefined ? unknownCall : { tokens, cost, promptTokens: tokens };
  }

  get report(): TabReport {
    const { bill, gone, hasRefused } = this.account;
    if (bill === undefined && !hasRefused) return {};

    const unstated = [...this.#unstated];
    return { bill: bill as TabReport['bill'], gone, hasRefused, callSize: this.#largestCall, unstated };
  }

  get #callSize(): Spending | undefined {
    const stated = this.#lease?.callSize;
    return stated && this.#largestCall
      ? maxSpending(stated, this.#largestCall)
      : (stated ?? this.#largestCall);
  }

  judge(demand: CallDemand | undefined): ReturnType<AccountPool['judge']> {
    if (this.#lease === undefined) return 'open';
    // The runner would answer `held` at once, again and again. The next ask learns that the account has closed.
    if (this.#isClosed) return 'wait';

    const wanted = demand ?? this.usualCall;
    const needs = addSpending(this.account.uses, maxSpending(smallestCall, wanted ?? {}));
    const lacks = this.#listLacks(needs);
    if (lacks.length === 0) return 'open';

    if (lacks.every((kind) => this.#lastKinds.includes(kind))) {
      // The account waits for its running calls, and gives the rest to a call that can be capped.
      const mayFit = demand !== undefined || wanted === unknownCall || this.account.callingCount > 0;
      return mayFit ? 'open' : 'used-up';
    }
    if (this.#state === 'away') {
      this.#state = 'open';
      return 'wait';
    }
    if (this.#state === 'open') void this.#request(needs);
    return 'held';
  }

  note({ step, outage, unstated = [] }: ThinkingReport, { calls = 0, tokens, cost = 0 }: Spending): void {
    for (const kind of unstated) this.#unstated.add(kind);
    if (outage !== undefined) this.#init.watch.noteOutage(outage);

    if (calls > 0 && tokens !== undefined) {
      this.#init.watch.noteAccepted();
      this.#largestCall = maxSpending(this.#largestCall ?? {}, {
        tokens: tokens / calls,
        cost: cost / calls,
      });
    }

    const isCallOver = calls > 0 || step === 'end' || step === 'failed';
    if (this.#lease?.isTight && isCallOver) this.giveBack();
  }

  /** Returns the part of the lease that no running LLM call holds. */
  giveBack(): void {
    if (this.#lease === undefined || this.#isClosed) return;

    if (this.#state === 'asking') this.#owesReport = true;
    else if (Object.keys(findExcess(this.#lease.ceiling, this.account.uses)).length > 0) void this.#request();
  }

  async close(): Promise<TabReport> {
    this.#isClosed = true;
    await this.account.close();
    return this.report;
  }

  /** The kinds in which the ceiling is too low. */
  #listLacks(needs: Spending): readonly string[] {
    const { ceiling } = this.#lease!;
    const lacks = Object.entries(findExcess(needs, ceiling));
    return lacks.flatMap(([kind, lack]) => (kind in ceiling && lack >= costRounding ? kind : []));
  }

  async #request(needs?: Spending): Promise<void> {
    const { uses } = this.account;
    const limited = Object.keys(this.#lease!.ceiling) as (keyof Spending)[];
    this.#lease = { ...this.#lease, ceiling: Object.fromEntries(limited.map((kind) => [kind, uses[kind]])) };
    this.#state = 'asking';
    this.#lastKinds = [];
    this.#owesReport = false;
    this.#serial += 1;

    const answer = await this.#init.requestLease({ serial: this.#serial, uses, needs, report: this.report });
    if (typeof answer === 'string') {
      this.#state = answer === 'wait' && needs !== undefined ? 'away' : 'open';
    } else {
      this.#lease = answer;
      this.#state = 'open';
      this.#lastKinds = this.#listLacks(needs ?? {});
    }

    // A call that waits takes the lease, and gives it back at its own end.
    if (this.#owesReport && needs === undefined) this.giveBack();
    this.account.wake();
  }
}
