/**
 * The offers for one request, and when to stop waiting for more. An LLM may need a minute to evaluate a request, so the
 * offer window stays open, up to a limit, while an agent reports that it is evaluating.
 */

import type { Did } from '../brand.ts';
import { hashShare } from '../collections/hash-share.ts';
import type { FileReference } from '../messages.ts';
import { cutText } from '../text/cut-text.ts';
import type { JobMessage } from './messages.ts';
import { type JobOffer, listUnread } from './offer.ts';

export interface BiddingInit {
  readonly deadlineAtMs: number;
  /** @default 5,000 */
  readonly firstOfferMs?: number | undefined;
  /** @default 700 */
  readonly offerWindowMs?: number | undefined;
  /** @default 0.2 */
  readonly confidenceMin?: number | undefined;
  /** The agents that were asked by name. The window closes as soon as all of them have offered. */
  readonly only?: readonly Did[] | undefined;
  /** Every agent that could offer, if the requester knows them all. The window closes once all have replied. */
  readonly expected?: readonly Did[] | undefined;
  /**
   * The longest travel time in ms to these agents or, if none are given, to an unknown agent. The time extends the
   * bidding window.
   */
  readonly travel?: ((agents?: readonly Did[]) => number) | undefined;
  /** The requester has a lead of its own, so it waits for a first offer only until the expected agents have replied. */
  readonly hasOwnLead?: boolean | undefined;
  /** Whether these offers lack an LLM, such as bare passages. Expected agents then get longer to reply. */
  readonly needsLead?: ((offers: readonly JobOffer[]) => boolean) | undefined;
  /** The first-offer time is also the time for this many bids to arrive. */
  readonly vote?: number | undefined;
  readonly files?: readonly FileReference[] | undefined;
  /** The offers that an earlier requester of this job had received. */
  readonly known?: readonly JobOffer[] | undefined;
}

/** The longest time for which one `judging` message holds. */
const judgingMsMax = 60_000;
/** How long to wait after an offer for agents that are still evaluating: enough for a few LLM calls. */
const evaluationMs = 30_000;
/** The maximum share of the remaining time spent waiting for further offers, so that the team has time to work. */
const waitShare = 0.25;
/** A lead cannot join later, and a busy machine or a process that has just started can miss the usual window. */
const leadWindowMs = 3_000;
const troublesMax = 8;

export class Bidding {
  readonly offers: Map<Did, JobOffer>;
  readonly names: Map<Did, string>;
  /** Agents that autoscalers could start but that do not seem to match, one sentence each. */
  readonly startable: string[] = [];
  readonly #init: BiddingInit;
  /** Until when each agent is evaluating the request, in Unix ms. */
  readonly #judging = new Map<Did, number>();
  readonly #replied = new Set<Did>();
  readonly #autoscalers = new Set<Did>();
  readonly #troubles: string[] = [];
  #openedAtMs = 0;
  #firstOfferAtMs: number | undefined;

  constructor(init: BiddingInit) {
    this.#init = init;
    this.offers = new Map(init.known?.map((offer) => [offer.agent, offer]));
    this.names = new Map(init.known?.map((offer) => [offer.agent, offer.name]));
  }

  /** Starts the offer window again. */
  reopen(atMs: number): void {
    this.#firstOfferAtMs = undefined;
    this.open(atMs);
  }

  open(atMs: number): void {
    this.#openedAtMs = atMs;
  }

  /**
   * Returns false for an offer that is too unsure, or whose agent has already offered through another instance.
   * @param mayReplace whether a less busy instance may still take that one's place
   */
  addOffer(offer: JobOffer, atMs: number, mayReplace = false): boolean {
    this.#judging.delete(offer.agent);
    this.#replied.add(offer.agent);
    if (offer.confidence < (this.#init.confidenceMin ?? 0.2)) return false;

    const sibling =
      offer.identity && this.offers.values().find(({ identity }) => identity === offer.identity);
    if (sibling !== undefined) {
      if (!mayReplace || this.#weighLoad(sibling) <= this.#weighLoad(offer)) return false;
      this.offers.delete(sibling.agent);
    }

    this.offers.set(offer.agent, offer);
    this.#firstOfferAtMs ??= atMs;
    return sibling === undefined;
  }

  /** Equal loads are ordered differently for each job, so that the nearest instance does not get all work. */
  #weighLoad({ agent, bid }: JobOffer): number {
    return (bid?.load ?? 0) + hashShare(`${this.#init.deadlineAtMs} ${agent}`);
  }

  /** Returns whether the agent has just begun to evaluate, and whether it asks for the request to be sent again. */
  addJudging(agent: Did, judging: NonNullable<JobMessage['judging']>, atMs: number) {
    const { forMs, trouble, startable, askAgain } = judging;
    if (trouble !== undefined && this.#troubles.length < troublesMax) {
      this.#troubles.push(`${this.nameOf(agent)}: ${cutText(trouble, 500)}`);
    }
    if (startable !== undefined && this.startable.length < troublesMax) {
      this.startable.push(`${this.nameOf(agent)} could start ${cutText(startable, 500)}.`);
    }
    const isNew = forMs > 0 && !this.#judging.has(agent);
    if (forMs > 0) this.#judging.set(agent, atMs + Math.min(judgingMsMax, forMs));
    else this.#judging.delete(agent);
    // An agent that was started for this request is not among the expected ones, so its autoscaler never counts.
    if (forMs <= 0 && askAgain !== true) this.#replied.add(agent);
    const isAskedAgain =
      askAgain === true && !this.#autoscalers.has(agent) && this.#autoscalers.add(agent).size <= troublesMax;
    return { isNew, isAskedAgain };
  }

  nameOf(agent: Did): string {
    return this.names.get(agent) ?? agent.slice(-8);
  }

  /** The time until which some agent is evaluating the request, or 0. */
  judgedAtMs(): number {
    return Math.max(0, ...this.#judging.values());
  }

  /** Whether a vote lacks offers while an expected agent is silent, so that a message may have been lost. */
  isMissingVoter(): boolean {
    const { vote = 0, expected = [] } = this.#init;
    return this.offers.size < vote && expected.some((agent) => !this.#replied.has(agent));
  }

  /** Whether the agent has offered, declined, or reported that it is evaluating. */
  hasHeardFrom(agent: Did): boolean {
    return this.#replied.has(agent) || this.#judging.has(agent);
  }

  /** Whether one offer alone is the whole answer. */
  isSufficient(): boolean {
    return [...this.offers.values()].some((offer) => offer.suffices === true);
  }

  /** The time until which the answer waits for agents that are still evaluating, although others have offered. */
  awaitedUntilMs(nowMs: number): number {
    if (this.isSufficient()) return 0;
    const fromMs = this.#firstOfferAtMs ?? nowMs;
    const waitMs = Math.min(evaluationMs, (this.#init.deadlineAtMs - fromMs) * waitShare);
    return Math.min(this.judgedAtMs(), fromMs + waitMs);
  }

  /** Why some agents could not offer, such as "writer: the model answered 500". */
  listTroubles(nowMs: number): readonly string[] {
    const late = this.isSufficient() ? [] : [...this.#judging].filter(([, untilMs]) => untilMs > nowMs);
    const silent = late.map(
      ([agent]) => `${this.nameOf(agent)}: did not report in time whether it can help.`,
    );
    return [...this.#troubles, ...silent];
  }

  /** When the offer window closes if no further message arrives, in Unix ms. */
  closesAtMs(nowMs: number): number {
    const { firstOfferMs = 5_000, offerWindowMs = 700, only, expected, vote = 0, files = [] } = this.#init;
    const isAnswered = this.#autoscalers.size === 0 && expected?.every((agent) => this.#replied.has(agent));
    const travelMs = this.#init.travel?.((only ?? expected)?.filter((did) => !this.#replied.has(did))) ?? 0;
    if (this.#firstOfferAtMs === undefined) {
      return Math.max(
        this.#openedAtMs + (isAnswered && this.#init.hasOwnLead ? 0 : firstOfferMs + travelMs),
        this.judgedAtMs(),
      );
    }
    if (only?.every((agent) => this.offers.has(agent))) return 0;
    const isShort = this.offers.size < Math.max(vote, only?.length ?? 0);
    const mayMissLead = isAnswered === false && this.#init.needsLead?.([...this.offers.values()]) === true;
    const windowMs = isAnswered ? 0 : Math.max(offerWindowMs, mayMissLead ? leadWindowMs : 0);
    const offeredAtMs = this.#firstOfferAtMs + (isShort ? firstOfferMs : windowMs) + travelMs;
    const isUnreadable =
      files.length > 0 && listUnread(files, [...this.offers.values()]).length === files.length;
    return Math.max(offeredAtMs, isUnreadable ? this.judgedAtMs() : this.awaitedUntilMs(nowMs));
  }
}
