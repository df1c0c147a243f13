/** Admits the LLM calls of an agent under its own budget. `python/ampmesh/define/llm/own_budget.py` does the same. */

import { type CallDemand, type Grant, isCut, narrowGrant } from '../../protocol/budget/grants.ts';
import type { Spending } from '../../protocol/budget/spending.ts';
import {
  type HoldAnswer,
  type HoldRequest,
  holdIn,
  settleIn,
  type Tally,
} from '../../protocol/budget/tally.ts';
import { BoundedMap } from '../../protocol/collections/bounded.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { type Agent, makeId, reasonOf, sleep } from '../connection/index.ts';
import { QueueLink } from '../queue/index.ts';
import type { BudgetPeriod } from './agent-budget.ts';
import { causeOfBudget } from './agent-budget.ts';

export interface OwnBudgetInit {
  readonly budget: { readonly [Kind in keyof Spending]?: number | undefined } & {
    readonly per?: BudgetPeriod;
  };
  /** The spending that this machine has recorded for a UTC day, or for `ever`. */
  readonly readSpent: (period: string) => Spending;
  readonly onProblem: (problem: string) => void;
}

/** The part of a thought that asks the requester's budget. */
interface Requester {
  announce(): void;
  admit(demand?: CallDemand): Promise<Grant | undefined>;
  fallShort(): AmpError;
}

export interface WantedCall {
  /** The id of its job or chain. */
  readonly job: string;
  /** Absent for a call whose size nobody can cap. */
  readonly demand: CallDemand | undefined;
  readonly signal: AbortSignal;
  readonly thought: Requester | undefined;
}

export interface AdmittedCall {
  readonly hold: Hold;
  /** The grant for the node that serves the call. */
  readonly grant: Grant | undefined;
  /**
   * Call this if the grant did not cover the call. Returns that budget's error, unless the grant was all that the
   * call wanted.
   */
  fallShort(): AmpError | undefined;
}

interface Hold {
  /** Absent if nothing was wanted, or no size is limited. */
  readonly grant: Grant | undefined;
  /** Settles the hold with the amount that was used. Call it once. The promise never rejects. */
  settle(used: Spending): Promise<void>;
}

/** No event tells that another replica's call has ended. */
const heldMs = 200;
/** The days, jobs or chains that are remembered. */
const talliesMax = 10_000;
const kinds = ['calls', 'tokens', 'cost'] as const;
const unlimited: Hold = { grant: undefined, settle: async () => undefined };

export class OwnBudget {
  readonly #agent: Agent;
  readonly #init: OwnBudgetInit;
  readonly #limit: Spending;
  readonly #per: BudgetPeriod;
  /** The latest used is last. */
  readonly #tallies = new BoundedMap<string, Tally>(talliesMax);
  #isReplica: boolean | undefined;

  constructor(agent: Agent, init: OwnBudgetInit) {
    const { budget } = init;
    this.#agent = agent;
    this.#init = init;
    this.#limit = Object.fromEntries(
      kinds.flatMap((kind) => (budget[kind] === undefined ? [] : [[kind, budget[kind]]])),
    );
    this.#per = budget.per ?? 'day';
  }

  get limitsSize(): boolean {
    return (this.#limit.tokens ?? this.#limit.cost) !== undefined;
  }

  get #isLasting(): boolean {
    return this.#per === 'day' || this.#per === 'ever';
  }

  /** A UTC day, `ever`, or the job. */
  namePeriod(job: string): string {
    return { day: new Date().toISOString().slice(0, 10), job, chain: job, ever: 'ever' }[this.#per];
  }

  /**
   * Asks this budget first, and then the requester's for no more than this one has granted.
   * @throws AmpError AMP-2102 if either is used up
   */
  async admit(call: WantedCall): Promise<AdmittedCall> {
    const { demand, thought } = call;
    const hold = Object.keys(this.#limit).length === 0 ? unlimited : await this.#hold(call);
    const given = await thought
      ?.admit(demand && { ...demand, ...hold.grant })
      .catch(async (error: unknown) => {
        await hold.settle({});
        throw error;
      });
    const grant = (given ?? hold.grant) && narrowGrant(given ?? {}, hold.grant ?? {});

    const fallShort = () => {
      if (demand === undefined || grant === undefined || !isCut(demand, grant)) return undefined;
      const isOwn = hold.grant !== undefined && !isCut(hold.grant, grant);
      return isOwn ? this.#refuse('does not cover this call') : thought?.fallShort();
    };
    return { hold, grant, fallShort };
  }

  async #hold({ job, demand, signal, thought }: WantedCall): Promise<Hold> {
    const period = this.namePeriod(job);
    const tally = this.#findTally(period);
    const wants = this.limitsSize && demand ? narrowGrant(demand, {}) : undefined;
    const request = { id: makeId(), limit: this.#limit, wants };
    for (let waitCount = 0; ; waitCount++) {
      const shared = await this.#askKeepers(period, request, tally);
      const answer = shared ?? holdIn(tally, request, Date.now());
      if (answer.state === 'used-up') {
        throw this.#refuse(`is used up (${answer.kind}: ${this.#limit[answer.kind]})`);
      }

      if (answer.state === 'open') {
        const settle = async (used: Spending) =>
          shared ? this.#settleAtKeepers(period, request.id, used) : settleIn(tally, request.id, used);
        return { grant: request.wants && answer.grant, settle };
      }
      if (waitCount === 0) thought?.announce();
      await sleep(heldMs, signal);
    }
  }

  #refuse(why: string): AmpError {
    const period = this.#per === 'ever' ? '' : ` for the ${this.#per}`;
    const what = `The agent’s budget${period} ${why}.`;
    return new AmpError('AMP-2102', what, { isFinal: true, cause: causeOfBudget(this.#per, what) });
  }

  /** Resolves with `undefined` if this process counts for itself. */
  async #askKeepers(period: string, request: HoldRequest, { spent }: Tally): Promise<HoldAnswer | undefined> {
    if (!this.#isLasting) return undefined;

    this.#isReplica ??= (await this.#agent.listAgents([this.#agent.did]))[0]?.identity !== undefined;
    if (!this.#isReplica) return undefined;

    try {
      return (await this.#link.call<HoldAnswer>('spend', { ...request, period, known: spent })).items[0];
    } catch (error) {
      const isUnknownRequest =
        error instanceof AmpError && isErrorNamed(error, 'schema') && error.facts.path === 'do';
      if (!isUnknownRequest) throw error;

      this.#init.onProblem(
        `Until the keepers run 0.13.0, each replica of ${this.#agent.name} has the whole budget.`,
      );
      return undefined;
    }
  }

  async #settleAtKeepers(period: string, id: string, used: Spending): Promise<void> {
    try {
      await this.#link.call('spend', { id, period, used });
    } catch (error) {
      this.#init.onProblem(`An LLM call counts with the most that it could use: ${reasonOf(error)}`);
    }
  }

  get #link(): QueueLink {
    return new QueueLink(this.#agent, undefined);
  }

  #findTally(period: string): Tally {
    const tallies = this.#tallies;
    const tally = tallies.get(period) ?? {
      spent: this.#isLasting ? this.#init.readSpent(period) : {},
      holds: {},
    };
    tallies.delete(period);
    tallies.set(period, tally);
    return tally;
  }
}
