/** Ranks competing offers by the selection policy, which the requester's node applies to its records. */

import type { Agent } from '../../../../client/connection/index.ts';
import { discoverAll } from '../../../../client/internal.ts';
import { listSubrequests } from '../../../../protocol/attention/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { type TeamBid, teamSizeMax } from '../../../../protocol/job/messages.ts';
import type { JobOffer } from '../../../../protocol/job/offer.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import {
  type BidFacts,
  chooseAgents,
  identifyTask,
  priorStrength,
  type Quality,
  type Selection,
  unknownQuality,
  type VotePlan,
} from '../../../../protocol/selection/index.ts';
import { type AskInit, searchText } from './ask-types.ts';
import { preferHealthyLeads } from './lead-health.ts';

type Rival = Pick<JobOffer, 'agent' | 'name' | 'confidence' | 'provides' | 'suffices'>;

/** The most texts in one discovery query. */
const searchedMax = 8;
/** The most candidates of one query. */
const candidatesMax = 1_000;

/** Turns the offers of LLM agents into bids, each with its fit. They are not ranked yet. */
export async function listBids(agent: Agent, init: AskInit, offers: readonly JobOffer[]): Promise<TeamBid[]> {
  if (offers.length === 0) return [];
  const fits = offers.every(({ isGathered }) => isGathered)
    ? undefined
    : await findFits(
        agent,
        init,
        offers.map((offer) => offer.agent),
      );
  if (offers.length > candidatesMax) {
    init.onProblem?.(new Error(`Only the first ${candidatesMax} of ${offers.length} bids are ranked.`));
  }
  return offers.slice(0, candidatesMax).map((offer) => toBid(offer, fits?.get(offer.agent)));
}

/** The similarity of each agent's capabilities to the request or to one of its parts. */
export async function findFits(
  agent: Agent,
  init: AskInit,
  among: readonly Did[],
): Promise<ReadonlyMap<Did, number>> {
  const whole = searchText(init);
  const texts = [...new Set([whole, ...listSubrequests(whole)])].slice(0, searchedMax);
  const found = await discoverAll(agent, texts, { similarityMin: 0, among }).catch((problem: unknown) => {
    init.onProblem?.(problem);
    return [];
  });
  const best = new Map<Did, number>();
  for (const { agent: did, factors } of found.flatMap(({ hits }) => hits)) {
    best.set(did, Math.max(factors.similarity, best.get(did) ?? 0));
  }
  return best;
}

export function toBid(
  { agent, name, offer, similarity = 0, bid, sharedModel }: JobOffer,
  fit = similarity,
): TeamBid {
  return {
    ...bid!,
    agent,
    name,
    can: oneLine(offer, 1_000),
    fit: Math.min(1, Math.max(0, fit)),
    reputation: unknownQuality.mean,
    trace: 0,
    score: 0,
    ...(sharedModel && { sharedModel }),
  };
}

/** The bids, the best first. For a vote, the voters in the order in which they are asked, and its plan. */
export async function rankBids(
  agent: Agent,
  init: AskInit,
  bids: readonly TeamBid[],
  offers: readonly JobOffer[],
): Promise<{ readonly ranked: readonly TeamBid[]; readonly voting: VotePlan | undefined }> {
  if (bids.length === 0) return { ranked: [], voting: undefined };
  const facts = bids.map(({ agent: did, name, fit, knowledge, price, load, model, edition, sharedModel }) => {
    const readCount = offers.find((offer) => offer.agent === did)?.reads?.length ?? 0;
    const reads = Math.min(1, readCount / Math.max(1, init.files?.length ?? 0));
    const match = Math.max(fit, knowledge) + 0.1 * Math.min(fit, knowledge);
    return { agent: did, name, match, price, load, reads, model, edition, sharedModel };
  });
  const { scores, order, voting, qualities } = await askNode(
    agent,
    init,
    facts,
    init.isTrial ? teamSizeMax - 1 : init.vote,
  );
  const ranked = order.map((at) => {
    const { mean: reputation, evidence } = qualities[at]!;
    return { ...bids[at]!, reputation, evidence, score: scores[at]! };
  });
  // A vote's plan has a weight for each place.
  return { ranked: voting ? ranked : await preferHealthyLeads(agent, ranked), voting };
}

/**
 * Filters the offers of agents without an LLM. Of self-sufficient offers, only the best stays. Offers for the same parts
 * all stay as reviewers and substitutes, except agents that have clearly done worse.
 */
export async function keepProven<Offer extends Rival>(
  agent: Pick<Agent, 'query'>,
  init: Pick<AskInit, 'query' | 'onProblem'>,
  offers: readonly Offer[],
): Promise<readonly Offer[]> {
  const byPart = Map.groupBy(offers, partOf);
  const rivals = offers.filter((offer) => byPart.get(partOf(offer))!.length > 1).slice(0, candidatesMax);
  if (rivals.length === 0) return offers;
  const facts = rivals.map(({ agent: did, name, confidence }) => ({
    agent: did,
    name,
    match: confidence,
    price: 0,
    load: 0,
    reads: 0,
  }));
  const { order, qualities } = await askNode(agent, init, facts, undefined);
  const best = order.map((at) => rivals[at]!).find(({ suffices }) => suffices === true);
  function bound(offer: Offer, deviations: number): number {
    const { mean, evidence } = qualities[rivals.indexOf(offer)] ?? unknownQuality;
    return mean + deviations * Math.sqrt((mean * (1 - mean)) / (evidence + priorStrength + 1));
  }
  return offers.filter((offer) =>
    offer.suffices === true
      ? offer === (best ?? offer)
      : byPart.get(partOf(offer))!.every((other) => bound(offer, 1) >= bound(other, -1)),
  );
}

/** Returns a key that is equal for interchangeable offers. */
function partOf({ agent, provides, suffices }: Rival): string {
  if (suffices === true) return '';
  return provides.length === 0 ? agent : JSON.stringify(provides.map(({ id }) => id).sort());
}

/** If the node fails, the default rules choose without any record. */
async function askNode(
  agent: Pick<Agent, 'query'>,
  init: Pick<AskInit, 'query' | 'conversation' | 'options' | 'each' | 'onProblem'>,
  facts: readonly (BidFacts & { readonly agent: Did })[],
  vote: AskInit['vote'],
): Promise<Selection & { readonly qualities: readonly Quality[] }> {
  const request = searchText(init);
  const filter = {
    agents: facts.map((fact) => fact.agent),
    bids: facts.map(({ agent: _, ...bid }) => bid),
    vote,
    task: identifyTask({ text: init.query, options: init.options }, init.each !== undefined),
    labelCount: init.options?.length,
  };
  const found = await agent
    .query('experience', request, JSON.parse(JSON.stringify(filter)))
    .catch((problem: unknown) => void init.onProblem?.(problem));
  const selection = found?.explain?.selection as Selection | undefined;
  if (selection !== undefined) {
    return {
      ...selection,
      qualities: (found!.items as { quality: Quality }[]).map(({ quality }) => quality),
    };
  }
  const qualities = facts.map(() => unknownQuality);
  return { ...chooseAgents({ request, bids: facts, qualities, vote, listJudged: () => [] }), qualities };
}
