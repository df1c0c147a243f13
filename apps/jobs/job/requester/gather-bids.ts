/**
 * Gets the bids for a request without a broadcast. Standing bids are in the directory, and only agents whose bid depends
 * on the request are called.
 */

import type { Agent, AttachedAgent } from '../../../../client/connection/index.ts';
import { onePerAgent, plainConfidence, readMissingReason } from '../../../../client/internal.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import { fieldsOf } from '../../../../protocol/fields-of.ts';
import { isSameEnvironment } from '../../../../protocol/identity/environment.ts';
import { directSkills, readUnsigned } from '../../../../protocol/job/direct.ts';
import { type JobOffer, readOffer } from '../../../../protocol/job/offer.ts';
import { readStandingBid } from '../../../../protocol/job/standing-bid.ts';
import type { EnvelopeOf } from '../../../../protocol/messages.ts';
import { documentsCapability, isAutoscalerName } from '../../../../protocol/own-marks.ts';
import { sourceSkill } from '../../../../protocol/sources/index.ts';
import { errorTextOf } from '../retry.ts';
import { type AskInit, countNeededBids } from './ask-types.ts';
import type { Retrieve } from './choose-team.ts';
import { countOpenCalls } from './direct-team.ts';
import { findFits } from './rank-offers.ts';
import type { Run } from './run.ts';
import { contextOf } from './send-request.ts';

/** With more, a broadcast with a shortlist is cheaper. */
const calledMax = 100;
/** Whether an agent is online changes without a notice from the node. */
const listAgeMsMax = 500;
const limits = { timeoutMs: 30_000, silenceMsMax: 2_500, awayMsMax: 1 } as const;

/** Returns `undefined` if the request must be broadcast, because an agent of another kind may offer or too few bid. */
export async function gatherBids(
  agent: Agent,
  init: AskInit,
  { id, missing, retrieve }: Pick<Run, 'id' | 'missing'> & { readonly retrieve: Retrieve },
): Promise<readonly JobOffer[] | undefined> {
  const hasConstraints = (init.needs ?? init.confidenceMin ?? init.models) !== undefined;
  if (hasConstraints) return undefined;
  const bidders = await listBidders(agent, init);
  if (bidders === undefined || bidders.length === 0) return undefined;
  const standing = bidders.map(({ bid }) => (init.files?.length ? undefined : readStandingBid(bid!.labels)));
  if (standing.filter((bid) => bid === undefined).length > calledMax) return undefined;
  // A private folder admits agents by their credentials, which only a called bid has.
  const isPrivate = retrieve().then(
    ({ privateOwners = [] }) =>
      privateOwners.length > 0 || init.label || init.conversation?.some((turn) => turn.privateOwners),
  );
  const offered = bidders.map(async (bidder, at): Promise<JobOffer | undefined | 'by-mail'> => {
    const { did, name } = bidder;
    if (standing[at] === undefined || (await isPrivate)) {
      return callForBid(agent, init, { id, missing }, bidder);
    }
    return {
      ...(bidder.identity && { identity: bidder.identity }),
      agent: did,
      name,
      offer: bidder.bid!.offer,
      confidence: 0,
      similarity: 0,
      isDirect: true,
      provides: [],
      requires: [],
      reads: [],
      bid: { ...standing[at], load: countOpenCalls(did, init.query) },
    };
  });
  const [fits, ...replies] = await Promise.all([
    findFits(
      agent,
      init,
      bidders.map(({ did }) => did),
    ),
    ...offered,
  ]);
  const offers = replies.filter((reply) => typeof reply === 'object');
  if (replies.includes('by-mail') || offers.length < Math.max(1, countNeededBids(init))) return undefined;
  return offers.map((offer) => {
    const similarity = fits.get(offer.agent) ?? 0;
    const confidence = Math.max(plainConfidence, offer.confidence, Math.min(1, similarity));
    return { ...offer, similarity, confidence, isGathered: true };
  });
}

async function listBidders(agent: Agent, { only }: AskInit): Promise<readonly AttachedAgent[] | undefined> {
  const { items, explain } = await agent.directory.read('agents', (query) => query('agents'), listAgeMsMax);
  const others = (items as readonly AttachedAgent[]).filter(({ did, name, isOnline }) => {
    const isEligible = () => only !== undefined || isSameEnvironment(agent, { name });
    return isOnline && did !== agent.did && isEligible();
  });
  const bidders = others.filter(({ did, bid }) => bid !== undefined && (only?.includes(did) ?? true));
  if (only !== undefined) return bidders.length === new Set(only).size ? onePerAgent(bidders) : undefined;
  // The bare passages that an owner offers are of no use once an LLM agent bids.
  const mayOffer = ({ name, capabilities, bid }: AttachedAgent) =>
    bid === undefined &&
    (isAutoscalerName(name) ||
      capabilities.some((text) => text !== documentsCapability.text && text !== sourceSkill.description));
  return explain?.knowsAll === true && items.length < 1_000 && !others.some(mayOffer)
    ? onePerAgent(bidders)
    : undefined;
}

async function callForBid(
  agent: Agent,
  init: AskInit,
  { id, missing }: Pick<Run, 'id' | 'missing'>,
  { did, name, identity, travelMs = 0 }: AttachedAgent,
) {
  const silenceMsMax = limits.silenceMsMax + travelMs;
  const value = { query: init.query, files: init.files ?? [], context: contextOf(init) ?? {} };
  try {
    const reply = await agent.calls.call(
      { skill: directSkills.bid, value, isIdempotent: true, signal: init.signal, ...limits, silenceMsMax },
      { replicas: () => [{ did, name }], byMail: async () => 'by-mail' },
    );
    if (reply === 'by-mail') return reply;
    const match = { ...fieldsOf(reply), type: 'capability_match', id, at: Date.now() };
    const message = readUnsigned(match, { from: did, name });
    return message && readOffer(message as EnvelopeOf<'capability_match'>, identity);
  } catch (error) {
    const reason = readMissingReason(error);
    if (reason !== undefined) missing.set(did, { agent: did, name, reason });
    const isOffline = error instanceof AmpError && error.facts.outcome === 'not-started';
    if (!isOffline && init.signal?.aborted !== true) {
      init.onProblem?.(`${name} did not bid: ${errorTextOf(error)}`);
    }
    return undefined;
  }
}
