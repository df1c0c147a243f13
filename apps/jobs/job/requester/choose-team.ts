/**
 * Chooses the team from the offers. Rule-based and plain agents promise parts. LLM agents bid without an LLM call, and
 * the selection policy ranks them: the best bidder will lead.
 */

import type { Agent } from '../../../../client/connection/index.ts';
import { fitMin } from '../../../../client/internal.ts';
import { writeTerms } from '../../../../protocol/calls/index.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import type { Note } from '../../../../protocol/job/brief.ts';
import type { JobView } from '../../../../protocol/job/job-view.ts';
import {
  type Evidence,
  itemKinds,
  type TeamBid,
  type TeamBrief,
  teamSizeMax,
} from '../../../../protocol/job/messages.ts';
import { writeFirstSearch } from '../../../../protocol/job/notes.ts';
import { chooseOffers, type JobOffer } from '../../../../protocol/job/offer.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import type { PrivateOwner } from '../../../../protocol/privacy/index.ts';
import { partialSearchScoreMin, passagesPart } from '../../../documents/client/index.ts';
import type { Followed } from '../../../sources/follow/follow-sources.ts';
import { type AskInit, countNeededBids } from './ask-types.ts';
import { describeListener } from './listen-to-skills.ts';
import { keepProven, listBids, rankBids, toBid } from './rank-offers.ts';

/** Passages for the lead, and notes on what the search could not reach. */
export interface Retrieved {
  readonly passages: readonly Evidence[];
  readonly notes: readonly Note[];
  /** Documents were searched, and neither they nor other sources match well. */
  readonly isUnmatched?: boolean;
  /**
   * The private folders behind the passages, and the private folders with a relevant answer. These folders make the
   * job private.
   */
  readonly privateOwners?: readonly PrivateOwner[];
  /** How well each owner that shares only answers matches. A private owner's bid does not say. */
  readonly privateScores?: ReadonlyMap<string, number>;
  /** Set if any owner shares documents with the requester. */
  readonly research?: TeamBrief['research'];
  /** The results of following the question through all sources. */
  readonly followed?: Followed | undefined;
  readonly checked?: TeamBrief['checked'];
}

/** Searches once, however often it is called. The promise never rejects. */
export type Retrieve = () => Promise<Retrieved>;

export interface Team {
  /** The agents to invite. */
  readonly offers: readonly JobOffer[];
  readonly passedOver: readonly JobOffer[];
  /** Set when LLM agents are in the team. */
  readonly brief: TeamBrief | undefined;
  /** Adds a late bidder to the end of the roster and returns the new roster, unless the team is full or has no lead. */
  admit(offer: JobOffer): TeamBid[] | undefined;
}

/** The number of bidders on the lead's roster. Each further member adds tokens to every plan. */
const shortlistCount = 8;
const labelLengthMax = 200;
/** Below these budgets a plan would cost the answer. */
const frugalBelow = { calls: 2, tokens: 2_000 } as const;

/** @throws AmpError AMP-1502 for options that no team can follow */
export function checkTeamOptions(
  { vote, each, options, isByzantine }: Pick<AskInit, 'vote' | 'each' | 'options' | 'isByzantine'>,
  fileCount: number,
): void {
  const refuse = (message: string): never => {
    throw new AmpError('AMP-1502', message);
  };
  const isVoterCount = typeof vote === 'number' && Number.isInteger(vote) && vote >= 2 && vote <= teamSizeMax;
  if (vote !== undefined && vote !== 'auto' && !isVoterCount) {
    refuse(`The number of voters must be a whole number from 2 to ${teamSizeMax}, or "auto".`);
  }
  const isNotOneFixedVote = vote === 'auto' || (vote !== undefined && each !== undefined);
  if (isByzantine === true && isNotOneFixedVote) {
    refuse('A Byzantine vote needs a fixed number of voters and a single question.');
  }
  if (options !== undefined) {
    const isLabel = (option: unknown) =>
      typeof option === 'string' && option !== '' && oneLine(option, labelLengthMax) === option;
    if (
      !Array.isArray(options) ||
      options.length < 2 ||
      options.length > teamSizeMax ||
      !options.every(isLabel)
    ) {
      refuse(`Give 2 to ${teamSizeMax} options, each one line of at most ${labelLengthMax} characters.`);
    }
    if (new Set(options.map((option) => option.toLowerCase())).size < options.length) {
      refuse('An option is named twice.');
    }
    if (vote === undefined) refuse('Options need a vote. Set `vote` to "auto" or to a number.');
  }
  if (each === undefined) return;
  if (!itemKinds.includes(each)) {
    refuse(`The kind of item must be one of ${itemKinds.join(', ')}, not "${each}".`);
  }
  if (fileCount === 0) refuse(`Work on each ${each} needs an attached file.`);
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
  const needed = countNeededBids(init);
  if (running === undefined && bidders.length < needed) {
    throw new AmpError(
      'AMP-1406',
      `This needs ${needed} LLM ${needed === 1 ? 'agent' : 'agents'}, and ${bidders.length} bid.`,
      { troubles: ['too few LLM agents'] },
      undefined,
      `"ampmesh models" shows whether a model's server is down. Start more: ampmesh agent run FILE --count ${needed}`,
    );
  }
  const promising =
    needed > 0
      ? []
      : made.filter(
          (offer) => (offer.bid === undefined || offer.provides.length > 0) && !isOutbid(offer, bidders),
        );
  const isFixed = init.review === true || running !== undefined;
  const chosen = chooseOffers(isFixed ? promising : await keepProven(agent, init, promising));
  const parts = init.only === undefined ? keepOneCoder(chosen, running) : chosen;
  const isContested =
    bidders.length > 0 && !running && (await findOtherSources(init, parts, retrieve)) !== undefined;
  const isWhole = parts.some((offer) => offer.suffices === true) && init.only === undefined && !isContested;
  const isWanted = (bid: TeamBid): boolean =>
    // A follow-up needs an LLM, because only the lead sees the conversation.
    parts.length === 0 ||
    isContested ||
    (init.only ?? init.conversation) !== undefined ||
    bid.fit >= fitMin ||
    bid.knowledge >= fitMin ||
    (bid.provides !== undefined && parts.some(({ requires }) => requires.length > 0));
  const askedBidders = isWhole || running ? [] : bidders;
  const allBids = await listBids(agent, init, askedBidders);
  const wanted = allBids.filter(isWanted);
  const { ranked, voting = running?.team?.voting } = await rankBids(agent, init, wanted, bidders);
  const isOpenChoice = (init.only ?? init.each ?? init.vote) === undefined;
  const count = isOpenChoice ? shortlistCount : teamSizeMax;
  const bids = [...(running?.team?.bids ?? ranked.slice(0, count))];
  const offers = [
    ...new Set([
      ...bids.flatMap((bid) => bidders.find((offer) => offer.agent === bid.agent) ?? []),
      ...parts,
    ]),
  ];
  return {
    offers,
    passedOver: made.filter((offer) => !offers.includes(offer)),
    brief:
      bids.length === 0 || running
        ? undefined
        : {
            ...writeBrief(init, { bids, voting }, await retrieve()),
            ...writeTerms({ account: init.terms?.account }, agent.did),
          },
    admit(offer) {
      // A vote's plan has a weight for each voter.
      if (offer.bid === undefined || bids.length === 0 || bids.length >= count || voting) return undefined;
      bids.push(toBid(offer));
      return [...bids];
    },
  };
}

export const isPassageOffer = ({ provides }: JobOffer) =>
  provides.some(({ id }) => id.startsWith(passagesPart));

/** The kind of sources that match a request for which only code agents offer. Their reply may then be beside the point. */
export async function findOtherSources(
  init: AskInit,
  offers: readonly JobOffer[],
  retrieve: Retrieve,
): Promise<'open' | 'private' | undefined> {
  const agents = offers.filter((offer) => !isPassageOffer(offer));
  const isOnlyCode = agents.length > 0 && agents.every(({ isPlain, isCoder }) => isPlain && !isCoder);
  const hasConstraints = (init.only ?? init.needs ?? init.files?.[0]) !== undefined;
  if (!isOnlyCode || hasConstraints) return undefined;

  const { passages, followed, privateOwners = [] } = await retrieve();
  if (privateOwners.length > 0) return 'private';
  return passages.length + (followed?.facts.length ?? 0) > 0 ? 'open' : undefined;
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
export function isOutsideFolders({ agent, provides }: JobOffer, { folders, unselected }: AskInit): boolean {
  const isOutside = folders?.includes(agent) === false || unselected?.has(agent) === true;
  return isOutside && provides.some(({ id }) => id.startsWith(passagesPart));
}

export const isFrugal = ({ budget = {} }: AskInit) =>
  (budget.calls ?? Infinity) < frugalBelow.calls || (budget.tokens ?? Infinity) < frugalBelow.tokens;

function writeBrief(
  init: AskInit,
  { bids, voting }: Pick<TeamBrief, 'bids' | 'voting'>,
  { passages, notes, isUnmatched, research, followed, checked }: Retrieved,
): TeamBrief {
  const { conversation, isByzantine, each, options, isTrial } = init;
  const isNearMiss = ({ isSearchable, knowledge }: TeamBid) =>
    isUnmatched && isSearchable === true && knowledge < partialSearchScoreMin;
  const isUnlisted = (init.isUnlisted ?? init.isPrivate) === true || (init.only !== undefined && !isTrial);
  const listener = describeListener(init);
  return {
    bids: bids.map((bid) => (isNearMiss(bid) ? { ...bid, knowledge: 0 } : bid)),
    ...(conversation && { conversation: conversation.slice(-200) }),
    ...(passages.length > 0 && { passages: [...passages] }),
    ...writeFirstSearch(notes, isUnmatched),
    ...(research && { research }),
    ...(followed?.facts.length && { facts: [...followed.facts] }),
    ...(checked && { checked }),
    ...(init.on && { on: init.on }),
    ...(init.folders && { folders: [...init.folders] }),
    ...(init.audienceFolders && { folders: [...init.audienceFolders] }),
    ...(voting && { voting, ...(bids.length > 1 && { vote: bids.length }) }),
    ...(options && { options: [...options] }),
    ...(isTrial && { isTrial }),
    ...(isUnlisted && { isUnlisted: true }),
    ...(isByzantine && { isByzantine }),
    ...(each && { each }),
    ...(init.savedReplies?.length && { savedReplies: [...init.savedReplies] }),
    ...(isFrugal(init) && { isFrugal: true }),
    ...(listener && { listener }),
    ...(init.onText && { isStreamed: true }),
  };
}
