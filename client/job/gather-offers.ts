/**
 * Collects offers between the request and forming the team. An LLM may need a minute to evaluate a request, so the
 * window stays open, up to a limit, while an agent reports that it is evaluating. Later offers join the running job.
 */
import type { Did } from '../../protocol/brand.ts';
import type { AmpError } from '../../protocol/errors.ts';
import { type OwnBid, ownBidSchema } from '../../protocol/job/messages.ts';
import { teamAnswer } from '../../protocol/job/team.ts';
import type { FileReference, Requirement } from '../../protocol/messages.ts';
import { coderMark } from '../../protocol/own-marks.ts';
import type { Agent, Delivered, DeliveredOf } from '../connection/index.ts';
import { readSpending, type Spending } from './spending.ts';
import { listUnread, readReads } from './unread-files.ts';

export interface JobOffer {
  readonly agent: Did;
  readonly name: string;
  readonly confidence: number;
  readonly similarity: number | undefined;
  readonly offer: string;
  readonly provides: readonly Requirement[];
  readonly requires: readonly Requirement[];
  /** The attached files that the offer covers, if it lists them. */
  readonly reads?: readonly string[] | undefined;
  /**
   * True for an agent that does not take part in spaces. It names no parts, and receives the request as a direct task.
   */
  readonly isPlain?: boolean;
  /** A model read the request and found that it asks for this part. */
  readonly isAskedFor?: boolean;
  /** True if this agent's part alone would answer the request. */
  readonly suffices?: boolean;
  /** Set by an LLM agent that can lead or work for a lead. */
  readonly bid?: OwnBid;
  /** For a plain agent: true if its results may be cached. */
  readonly isPure?: boolean;
  /** It changes code. Two such agents would make rival patches, so only one is hired. */
  readonly isCoder?: boolean;
}

export interface GatherInit {
  /** The ask's id. */
  readonly id: () => string;
  /** The offers that an earlier requester of this job had received. */
  readonly known?: readonly JobOffer[] | undefined;
  readonly files?: readonly FileReference[];
  readonly confidenceMin?: number;
  readonly offerWindowMs?: number;
  /** When these are given, the window closes as soon as all of them have offered. */
  readonly only?: readonly Did[];
  /** The first-offer time is also the time for this many bids to arrive. */
  readonly vote?: number | undefined;
  readonly firstOfferMs?: number;
  readonly deadlineAtMs: number;
  readonly signal?: AbortSignal | undefined;
  /** Resends the request for an agent that was started for it and missed the broadcast. */
  readonly askAgain?: () => void;
  readonly onOffer: (offer: JobOffer) => void;
  readonly onJudging?: (name: string, doing?: string) => void;
  /** Reports the usage that an agent declared for evaluating the request. */
  readonly onSpent: (agent: Did, spent: Spending) => void;
}

export interface Offers {
  readonly offers: ReadonlyMap<Did, JobOffer>;
  readonly names: ReadonlyMap<Did, string>;
  /** Agents that autoscalers could start but that do not seem to match, one sentence each. */
  readonly startable: readonly string[];
  /** Why some agents could not offer so far, such as "writer: the model answered 500". */
  listTroubles(): readonly string[];
  /** Forgets a bid that was not shortlisted. */
  drop(agent: Did): void;
  /** Whether any agent reports that it is still evaluating the request. */
  isAnybodyJudging(): boolean;
  /** Whether the answer should wait for an agent that is still evaluating, although others have offered. */
  isAnybodyAwaited(): boolean;
  /**
   * Resolves when it is time to form the team from the offers, if there are any.
   * @throws AmpError the reason why the agent can no longer receive offers
   */
  untilReady(init?: { readonly isReopened?: boolean }): Promise<void>;
  stop(): void;
}

/** Maximum time that one "still evaluating" notice is valid, in ms. */
const judgingMsMax = 60_000;
/** How long to wait after an offer for agents that are still evaluating, in ms: enough for a few LLM calls. */
const timeoutMs = 30_000;
/** The maximum share of the remaining time spent waiting for further offers, so that the team has time to work. */
const waitShare = 0.25;
const troublesMax = 8;

export function gatherOffers(agent: Agent, init: GatherInit): Offers {
  const offers = new Map<Did, JobOffer>(init.known?.map((offer) => [offer.agent, offer]));
  const names = new Map<Did, string>(init.known?.map((offer) => [offer.agent, offer.name]));
  /** Until when each is known to be judging, integer Unix ms. */
  const judging = new Map<Did, number>();
  const troubles: string[] = [];
  const startable: string[] = [];
  const suppliers = new Set<Did>();
  let startedAtMs = Date.now();
  let firstAtMs: number | undefined;
  let wake = (): void => undefined;
  let over: AmpError | undefined;

  function hear(message: Delivered): void {
    const from = message.from as Did;
    if (message.name !== undefined) names.set(from, message.name);
    if (message.thread !== init.id()) return;
    if (message.type === 'progress') hearJudging(from, message);
    if (message.type !== 'capability_match' || offers.has(from)) return;
    judging.delete(from);
    if (message.ext?.spent !== undefined) init.onSpent(from, readSpending(message.ext.spent));
    const offer = readOffer(message);
    if (offer.confidence >= (init.confidenceMin ?? 0.2)) {
      offers.set(from, offer);
      firstAtMs ??= Date.now();
      init.onOffer(offer);
    }
    wake();
  }

  /** Handles `{ judging: { forMs } }`. `forMs: 0` means that no offer will come, optionally with a reason. */
  function hearJudging(from: Did, { content }: DeliveredOf<'progress'>): void {
    const said =
      typeof content === 'object' ? (content.judging as Record<string, unknown> | undefined) : undefined;
    if (typeof said?.forMs !== 'number') return;
    if (said.spent !== undefined) init.onSpent(from, readSpending(said.spent));
    if (typeof said.trouble === 'string' && troubles.length < troublesMax)
      troubles.push(`${nameOf(from)}: ${said.trouble.slice(0, 500)}`);
    if (typeof said.startable === 'string' && startable.length < troublesMax)
      startable.push(`${nameOf(from)} could start ${said.startable.slice(0, 500)}.`);
    if (said.askAgain === true && !suppliers.has(from) && suppliers.add(from).size <= troublesMax)
      init.askAgain?.();
    if (said.forMs > 0) {
      const doing = typeof said.doing === 'string' ? said.doing.slice(0, 200) : undefined;
      if (!judging.has(from) || doing !== undefined) init.onJudging?.(nameOf(from), doing);
      judging.set(from, Date.now() + Math.min(judgingMsMax, said.forMs));
    } else judging.delete(from);
    wake();
  }

  function nameOf(did: Did): string {
    return names.get(did) ?? did.slice(-8);
  }

  function listJudging(): readonly Did[] {
    return [...judging].flatMap(([did, untilMs]) => (untilMs > Date.now() ? [did] : []));
  }

  function isAnybodyJudging(): boolean {
    return listJudging().length > 0;
  }

  /** Whether one offer alone is the whole answer. */
  function isWhole(): boolean {
    return [...offers.values()].some((one) => one.suffices === true);
  }

  function listTroubles(): readonly string[] {
    const late = isWhole() ? [] : listJudging();
    return [...troubles, ...late.map((did) => `${nameOf(did)}: did not report in time whether it can help.`)];
  }

  function isAnybodyAwaited(): boolean {
    return isAnybodyJudging() && Date.now() < patientUntilMs();
  }

  /** Returns the Unix time until which evaluating agents are awaited, or 0 if one offer already answers the request. */
  function patientUntilMs(): number {
    const fromMs = firstAtMs ?? Date.now();
    return isWhole() ? 0 : fromMs + Math.min(timeoutMs, (init.deadlineAtMs - fromMs) * waitShare);
  }

  /** When to proceed if no further message arrives, in Unix ms. */
  function readyAtMs(): number {
    const judgedAtMs = Math.max(0, ...judging.values());
    if (firstAtMs === undefined) return Math.max(startedAtMs + (init.firstOfferMs ?? 5_000), judgedAtMs);
    if (init.only?.every((did) => offers.has(did))) return 0;
    const isShort = offers.size < Math.max(init.vote ?? 0, init.only?.length ?? 0);
    const offeredAtMs = firstAtMs + (isShort ? (init.firstOfferMs ?? 5_000) : (init.offerWindowMs ?? 700));
    // If no offering agent can read the files, wait for the agents that are still evaluating.
    const { files = [] } = init;
    if (files.length > 0 && listUnread(files, [...offers.values()]).length === files.length)
      return Math.max(offeredAtMs, judgedAtMs);
    return Math.max(offeredAtMs, Math.min(judgedAtMs, patientUntilMs()));
  }

  async function untilReady({ isReopened = false } = {}): Promise<void> {
    if (isReopened) [startedAtMs, firstAtMs] = [Date.now(), undefined];
    for (;;) {
      if (over !== undefined) throw over;
      const atMs = Math.min(readyAtMs(), init.deadlineAtMs);
      if (Date.now() >= atMs || init.signal?.aborted === true) return;
      const news = Promise.withResolvers<void>();
      wake = news.resolve;
      init.signal?.addEventListener('abort', wake, { once: true });
      const timer = setTimeout(wake, atMs - Date.now());
      await news.promise;
      clearTimeout(timer);
      init.signal?.removeEventListener('abort', wake);
    }
  }

  const endings = [
    agent.on('message', hear),
    agent.on('over', (error) => {
      over = error;
      wake();
    }),
  ];
  function stop(): void {
    for (const end of endings) end();
  }
  const drop = (did: Did): void => void offers.delete(did);
  return {
    offers,
    names,
    drop,
    startable,
    listTroubles,
    isAnybodyJudging,
    isAnybodyAwaited,
    untilReady,
    stop,
  };
}

function readOffer(message: DeliveredOf<'capability_match'>): JobOffer {
  const bid = ownBidSchema.safeParse(message.ext?.bid).data;
  return {
    ...(bid && { bid }),
    ...(message.ext?.[coderMark] === true && { isCoder: true }),
    ...(message.ext?.pure === true && { isPure: true }),
    agent: message.from as Did,
    name: message.name ?? message.from.slice(-8),
    confidence: message.confidence,
    similarity: message.similarity,
    offer: typeof message.offer === 'string' ? message.offer : JSON.stringify(message.offer ?? ''),
    // The requester adds the lead's part itself, once it has ranked the bids.
    provides: (message.provides ?? []).filter(({ id }) => id !== teamAnswer.id),
    requires: message.requires ?? [],
    reads: readReads(message.ext),
    ...(message.provides === undefined ? { isPlain: true } : {}),
    ...(message.ext?.spent === undefined ? {} : { isAskedFor: true }),
    ...(message.ext?.suffices === true ? { suffices: true } : {}),
  };
}

/** Chooses the team: the most confident offer that suffices alone, or otherwise all offers. */
export function chooseOffers(offers: readonly JobOffer[]): readonly JobOffer[] {
  const alone = offers.filter((offer) => offer.suffices === true).sort((a, b) => b.confidence - a.confidence);
  return alone.length === 0 ? offers : alone.slice(0, 1);
}
