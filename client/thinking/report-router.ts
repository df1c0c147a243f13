/**
 * Receives an agent's reports. Each goes to one of its own accounts, or on to the requester of one of its replies.
 * `python/ampmesh/thinking/accounts.py` does the same.
 */
import type { AccountAddress } from '../../protocol/calls/index.ts';
import { BoundedMap } from '../../protocol/collections/bounded.ts';
import {
  type ThinkingReport,
  thinkingMark,
  thinkingReport,
  thinkingSkill,
} from '../../protocol/models/thinking.ts';
import { type Agent, sleep } from '../connection/index.ts';
import { answerOwnReports, type ReportReply, sendReport, stateOf } from './send-report.ts';
import { noteClosed } from './while-wanted.ts';

type Answer = (report: ThinkingReport) => Promise<ReportReply>;
/** Learns that a nested thought is open or has ended. Returns whether its reply is cancelled. */
type ThoughtListener = (thought: string, isOpen: boolean) => boolean;

interface Relay {
  readonly to: AccountAddress;
  readonly listeners: Set<ThoughtListener>;
}

/** The closed accounts, and the relays of ended replies, that still answer for leftover work. */
const endedMax = 1_000;
/** The time for a cancellation to reach a thinker before the answer does. */
const overtakeMs = 1_000;

const routers = new WeakMap<Agent, ReportRouter>();

export class ReportRouter {
  readonly #agent: Agent;
  readonly #open = new Map<string, Answer>();
  /** The oldest is first. */
  readonly #closed = new BoundedMap<string, Answer>(endedMax);
  readonly #relays = new Map<string, Relay>();

  holdsUnknown = false;

  static of(agent: Agent): ReportRouter {
    if (!routers.has(agent)) routers.set(agent, new ReportRouter(agent));
    return routers.get(agent)!;
  }

  private constructor(agent: Agent) {
    this.#agent = agent;
    const answer = (report: unknown) => this.#answer(thinkingReport.parse(report));

    answerOwnReports(agent, answer);
    agent.calls.serve(thinkingSkill, ({ value }) => answer(value));
    agent.on('message', ({ type, ext }) => {
      if (type !== 'progress' || ext?.[thinkingMark] === undefined) return;

      const report = thinkingReport.safeParse(ext[thinkingMark]).data;
      if (report) void this.#answer(report);
    });
  }

  open(id: string, answer: Answer): void {
    this.#open.set(id, answer);
  }

  /** Without `keepsAnswering`, later reports get `closed`. */
  close(id: string, keepsAnswering: boolean): void {
    const answer = this.#open.get(id);
    this.#open.delete(id);
    if (answer === undefined || !keepsAnswering) return;

    this.#closed.set(id, answer);
  }

  relay(to: AccountAddress, listener: ThoughtListener): () => void {
    const relay = this.#relays.get(to.id) ?? { to, listeners: new Set() };
    this.#relays.set(to.id, relay);
    relay.listeners.add(listener);

    for (const [id, { listeners }] of this.#relays) {
      if (this.#relays.size <= endedMax) break;
      if (listeners.size === 0) this.#relays.delete(id);
    }
    return () => void relay.listeners.delete(listener);
  }

  async #answer(report: ThinkingReport): Promise<ReportReply> {
    const { account: id, thought, step } = report;
    const relay = this.#relays.get(id);
    const listeners = thought ? [...(relay?.listeners ?? [])] : [];
    const notify = () => listeners.map((listener) => listener(thought, step !== 'end'));

    notify();
    const state = await this.#deliver(report, relay);
    if (step !== 'ask') return state;

    // The answer may show that the reply is no longer wanted, which cancels the work that asks.
    noteClosed(this.#agent, id, stateOf(state));
    if (notify().includes(true)) await sleep(overtakeMs);
    return state;
  }

  async #deliver(report: ThinkingReport, relay: Relay | undefined): Promise<ReportReply> {
    if (relay !== undefined && relay.to.requester !== this.#agent.did) {
      return sendReport(this.#agent, relay.to, report);
    }

    const answer = this.#open.get(report.account) ?? this.#closed.get(report.account);
    return answer?.(report) ?? (this.holdsUnknown && report.step === 'ask' ? 'wait' : 'closed');
  }
}

/**
 * Makes the agent answer usage reports. Call it when the agent joins. Otherwise the agent would refuse reports to
 * an account of its earlier life, which admits them.
 */
export function answerReports(agent: Agent): void {
  ReportRouter.of(agent);
}

/** Makes an LLM call wait if its account is not open. A batch's next runner opens the accounts of stored calls one by one. */
export function holdUnknownAccounts(agent: Agent): void {
  ReportRouter.of(agent).holdsUnknown = true;
}

/**
 * Passes on the reports of a reply's nested work, so that the reply knows when that work thinks. The account keeps its
 * id, because a budget with `per: 'job'` counts by that. Returns a function that removes the listener.
 */
export function relayReports(agent: Agent, to: AccountAddress, listener: ThoughtListener): () => void {
  return ReportRouter.of(agent).relay(to, listener);
}
