/**
 * Chooses the team from the offers. Rule-based and plain agents promise parts. LLM agents bid without an LLM call, and
 * discovery ranks them: the best bidder will lead.
 */

import { listSubrequests } from '../../../protocol/attention/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { toHex, utf8 } from '../../../protocol/bytes.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/fence.ts';
import type { JobView } from '../../../protocol/job/job-view.ts';
import {
  type Evidence,
  itemKinds,
  type TeamBid,
  type TeamBrief,
  teamSizeMax,
} from '../../../protocol/job/messages.ts';
import { chooseOffers, type JobOffer } from '../../../protocol/job/offer.ts';
import type { PrivateOwner } from '../../../protocol/privacy/index.ts';
import { type Agent, type FoundAgent, readRequesterIdentity, sha256 } from '../../connection/index.ts';
import { notFound, partialSearchScoreMin, passagesPart } from '../../documents/index.ts';
import { openMemory } from '../../graph/index.ts';
import { fitMin } from '../../work/index.ts';
import { type AskInit, type JobResult, searchText } from './ask-types.ts';
import { keepProven } from './proven-offers.ts';

/** Passages for the lead, and notes on what the search could not reach. */
export interface Retrieved {
  readonly passages: readonly Evidence[];
  readonly notes: readonly string[];
  /** The private folders behind the passages, and those with a relevant answer. They make the job private. */
  readonly privateOwners?: readonly PrivateOwner[];
  /** How well each owner that shares only answers matches. A private owner's bid does not say. */
  readonly privateScores?: ReadonlyMap<string, number>;
  /** Set if any owner shares documents with the requester. */
  readonly research?: TeamBrief['research'];
}

/** Searches once, however often it is called. It never rejects. */
export type Retrieve = () => Promise<Retrieved>;

export interface Team {
  /** The agents to invite. */
  readonly offers: readonly JobOffer[];
  readonly passedOver: readonly JobOffer[];
  /** Set when LLM agents are in the team. */
  readonly brief: TeamBrief | undefined;
  /** Adds a late bidder to the end of the roster and returns the new roster, unless the team is full or has no lead. */
  admit(offer: JobOffer): TeamBid[] | undefined;
  /** Leaves a trace for each agent whose work is in the accepted answer. */
  reinforce(result: JobResult): Promise<void>;
}

/** The number of bidders on the lead's roster. Each further member adds tokens to every plan. */
const shortlistCount = 8;
/** The most hits of one discovery query, and the most texts in it. */
const [hitsMax, searchedMax] = [100, 8];
/** A trace of accepted answers raises a bid by at most this share, so that it cannot outweigh a better fit. */
const traceBonusMax = 0.2;
const traceHalfLifeMs = 24 * 3_600_000;
/** Below these budgets a plan would cost the answer. */
const frugalBelow = { calls: 2, tokens: 2_000 } as const;

/** @throws AmpError AMP-1502 for options that no team can follow */
export function checkTeamOptions({ vote, each }: Pick<AskInit, 'vote' | 'each'>, fileCount: number): void {
  if (vote !== undefined && !(Number.isInteger(vote) && vote >= 2 && vote <= teamSizeMax))
    throw new AmpError('AMP-1502', `The number of voters must be a whole number from 2 to ${teamSizeMax}.`);
  if (each === undefined) return;
  if (!itemKinds.includes(each))
    throw new AmpError('AMP-1502', `The kind of item must be one of ${itemKinds.join(', ')}, not "${each}".`);
  if (fileCount === 0 || vote !== undefined)
    throw new AmpError(
      'AMP-1502',
      `Work on each ${each} needs an attached file, and cannot be combined with a vote.`,
    );
}

/**
 * `running` is the job of a requester that has moved: its team stays as it is.
 * @throws AmpError AMP-1406 when a vote or items need more LLM agents than have bid
 */
export async function chooseTeam(
  agent: Agent,
  init: AskInit,
  made: readonly JobOffer[],
  { retrieve, running }: { readonly retrieve: Retrieve; readonly running: JobView | undefined },
): Promise<Team> {
  const bidders = made.filter((offer) => offer.bid !== undefined);
  const needed = init.vote ?? (init.each === undefined ? 0 : 1);
  if (running === undefined && bidders.length < needed)
    throw new AmpError(
      'AMP-1406',
      `This needs ${needed} LLM ${needed === 1 ? 'agent' : 'agents'}, and ${bidders.length} bid. Start more: ampmesh agent run FILE --count ${needed}`,
      { troubles: ['too few LLM agents'] },
    );
  const promising =
    needed > 0
      ? []
      : made.filter(
          (offer) => (offer.bid === undefined || offer.provides.length > 0) && !isOutbid(offer, bidders),
        );
  const isFixed = init.review === true || running !== undefined;
  const chosen = chooseOffers(isFixed ? promising : await keepProven(agent, init.query, promising));
  const parts = init.only === undefined ? keepOneCoder(chosen, running) : chosen;
  const isWhole = parts.some((offer) => offer.suffices === true) && init.only === undefined;
  const { ranked, topic } = await rankBids(agent, init, isWhole || running ? [] : bidders);
  const isWanted = (bid: TeamBid): boolean =>
    // A follow-up needs an LLM, because only the lead sees the conversation.
    parts.length === 0 ||
    (init.only ?? init.conversation) !== undefined ||
    bid.fit >= fitMin ||
    bid.knowledge >= fitMin ||
    (bid.provides !== undefined && parts.some(({ requires }) => requires.length > 0));
  const count = init.vote ?? ((init.only ?? init.each) === undefined ? shortlistCount : teamSizeMax);
  const bids = [...(running?.team?.bids ?? ranked.filter(isWanted).slice(0, count))];
  const offers = [
    ...new Set([
      ...bids.flatMap((bid) => bidders.find((offer) => offer.agent === bid.agent) ?? []),
      ...parts,
    ]),
  ];
  return {
    offers,
    passedOver: made.filter((offer) => !offers.includes(offer)),
    brief: bids.length === 0 || running ? undefined : writeBrief(init, bids, await retrieve()),
    admit({ agent: did, name, offer, similarity = 0, bid }) {
      if (bid === undefined || bids.length === 0 || bids.length >= count) return undefined;
      const fit = Math.min(1, Math.max(0, similarity));
      bids.push({
        ...bid,
        agent: did,
        name,
        can: oneLine(offer, 1_000),
        fit,
        reputation: 0.5,
        trace: 0,
        score: 0,
      });
      return [...bids];
    },
    async reinforce({ contributions }) {
      if (topic === undefined || bids.length < 2) return;
      const authors = bids.filter((bid) => contributions.some(({ author }) => author === bid.agent));
      const commons = openMemory(agent, 'commons');
      const trace = { kind: 'accepted', amount: 1, halfLifeMs: traceHalfLifeMs };
      await Promise.all(authors.map((bid) => commons.deposit({ ...trace, location: topic + bid.agent })));
    },
  };
}

/** Keeps the coding agent that a running job has hired, or else the most confident. Busy agents are less confident. */
function keepOneCoder(offers: readonly JobOffer[], running: JobView | undefined): readonly JobOffer[] {
  const coders = offers.filter((offer) => offer.isCoder === true).sort((a, b) => b.confidence - a.confidence);
  const hired = [...(running?.providers.values() ?? [])].flat();
  const chosen = coders.find((offer) => hired.includes(offer.agent)) ?? coders[0];
  return offers.filter((offer) => offer.isCoder !== true || offer === chosen);
}

/** Bare passages are the answer only when there is no LLM to write one from them. */
export function isOutbid(offer: JobOffer, others: readonly JobOffer[]): boolean {
  return (
    offer.provides.some(({ id }) => id.startsWith(passagesPart)) &&
    others.some(({ bid }) => bid !== undefined)
  );
}

/** Whether the offer is of passages from a folder that the request excludes. */
export function isOutsideFolders({ agent, provides }: JobOffer, { folders }: AskInit): boolean {
  return folders?.includes(agent) === false && provides.some(({ id }) => id.startsWith(passagesPart));
}

async function rankBids(agent: Agent, init: AskInit, offers: readonly JobOffer[]) {
  if (offers.length === 0) return { ranked: [], topic: undefined };
  const whole = searchText(init);
  const texts = [...new Set([whole, ...listSubrequests(whole)])].slice(0, searchedMax);
  const report = (problem: unknown): [] => {
    init.onProblem?.(problem);
    return [];
  };
  const found = await agent.discover(texts, { limit: hitsMax, similarityMin: 0 }).catch(report);
  const best = new Map<Did, FoundAgent['factors']>();
  for (const { agent: did, factors } of found.flatMap(({ hits }) => hits))
    if (factors.similarity > (best.get(did)?.similarity ?? -1)) best.set(did, factors);
  // A guest has no access to the commons.
  const isGuest = (await readRequesterIdentity(agent))?.identity.limits !== undefined;
  const topic = isGuest ? undefined : topicOf(found[0]?.hits ?? []);
  const traces =
    topic === undefined ? [] : await openMemory(agent, 'commons').sense(topic, true).catch(report);
  const priceMax = Math.max(...offers.map((offer) => offer.bid!.price));
  const ranked = offers.map(({ agent: did, name, offer, similarity = 0, bid, reads }): TeamBid => {
    const { knowledge, price, load } = bid!;
    const fit = Math.min(1, Math.max(0, best.get(did)?.similarity ?? similarity));
    const reputation = best.get(did)?.because.reputationMean ?? 0.5;
    const trace = Math.max(0, traces.find(({ location }) => location === topic + did)?.amount ?? 0);
    // Fit decides. The other factors separate agents of a similar fit.
    const score =
      (0.05 + Math.max(fit, knowledge) + 0.1 * Math.min(fit, knowledge)) *
      (0.5 + reputation) *
      (1 + (reads?.length ?? 0) / Math.max(1, init.files?.length ?? 0)) *
      (1 + (traceBonusMax * trace) / (1 + trace)) *
      (1 - (0.3 * load) / (1 + load)) *
      (1 - (priceMax === 0 ? 0 : (0.1 * price) / priceMax));
    return { ...bid!, agent: did, name, can: oneLine(offer, 1_000), fit, reputation, trace, score };
  });
  return { ranked: ranked.sort((a, b) => b.score - a.score || a.name.localeCompare(b.name)), topic };
}

/** Requests count as similar when the same capability is nearest to them. The trace reveals nothing else about them. */
function topicOf(hits: readonly FoundAgent[]): string | undefined {
  const nearest = hits.toSorted((a, b) => b.factors.similarity - a.factors.similarity)[0];
  if (nearest === undefined || nearest.factors.similarity < fitMin) return undefined;
  return `accepted/${toHex(sha256(utf8(nearest.record.text))).slice(0, 12)}/`;
}

function writeBrief(
  init: AskInit,
  bids: readonly TeamBid[],
  { passages, notes, research }: Retrieved,
): TeamBrief {
  const { conversation, vote, isByzantine, each, budget = {} } = init;
  const isNearMiss = ({ isSearchable, knowledge }: TeamBid) =>
    notes.includes(notFound) && isSearchable === true && knowledge < partialSearchScoreMin;
  const isFrugal =
    (budget.calls ?? Infinity) < frugalBelow.calls || (budget.tokens ?? Infinity) < frugalBelow.tokens;
  return {
    bids: bids.map((bid) => (isNearMiss(bid) ? { ...bid, knowledge: 0 } : bid)),
    ...(conversation && { conversation: conversation.slice(-200) }),
    ...(passages.length > 0 && { passages: [...passages] }),
    ...(notes.length > 0 && { searchNotes: [...notes] }),
    ...(research && { research }),
    ...(init.folders && { folders: [...init.folders] }),
    ...(vote && { vote }),
    ...(isByzantine && { isByzantine }),
    ...(each && { each }),
    ...(isFrugal && { isFrugal }),
    ...(init.onText && { isStreamed: true }),
  };
}
