/** Finds candidates for a team: sends the call, collects bids, and weighs each by the bidder's history. */
import * as z from 'zod';
import type { Did, MessageId } from '../../../protocol/brand.ts';
import type { Ceiling } from '../../../protocol/budget/index.ts';
import { type AskerCandidate, dealItems } from '../../../protocol/coalition/index.ts';
import type { BidOffer, Cfp } from '../../../protocol/contract-net/index.ts';
import { crowdDelayMs } from '../../../protocol/crowds.ts';
import {
  type Agent,
  discoverAll,
  type MissingAgent,
  Replies,
  type TeamContent,
} from '../../connection/index.ts';
import { fitMin } from '../../work/index.ts';
import { findAnnouncedSkills } from '../announced-skills.ts';
import { createMessenger } from '../work-messenger.ts';

export interface TeamCall {
  readonly coalition: MessageId;
  readonly goal: string;
  readonly content: TeamContent | undefined;
  readonly skills: readonly string[];
  readonly budget: Ceiling;
  readonly sizeMax: number;
  readonly minConfidence: number;
  /** The agents to call. By default, those that semantic search finds for the skills. */
  readonly to: readonly Did[] | undefined;
  readonly bidMs: number;
  /** The travel time to the farthest called agent. */
  readonly travelMs: number;
  readonly leaseMs: number;
  readonly endsAt: number;
  /** An extra score (0 or more) for an agent, in addition to its bid and the node's team history. */
  readonly bonusOf: ((agent: Did) => number) | undefined;
}

export interface ReceivedBid {
  readonly from: Did;
  readonly offer: BidOffer;
  /** The bidder supports only plain messages, so the requester joins the team on its behalf. */
  readonly isPlain?: boolean;
  /** By skill, if the bidder has stated one for each. The offer's own confidence is then the lowest. */
  readonly confidences?: ReadonlyMap<string, number>;
}

/** Discovery's rating of one agent for one skill. */
export interface Rating {
  readonly capability: string;
  readonly similarity: number;
  readonly reputation: number;
}

/** The number of agents called first for each skill, enough to have reserves. */
const askedPerSkill = 8;
/** The reputation assumed for an unknown agent. Discovery uses the same prior. */
const strangerReputation = 0.5;
const bidsMax = 64;
/** `ext.confidences` of a bid, in the order of its skills. */
const confidencesForm = z.array(z.number().min(0).max(1));
/** The node compares the agents of one query in pairs. */
const experiencePageSize = 100;

export class Ratings {
  readonly #known = new Map<string, Rating>();

  readonly #ranked = new Map<string, readonly Did[]>();

  /** Rates the agents in `among`, or else all that fit a skill. */
  static async ask(agent: Agent, skills: readonly string[], among?: readonly Did[]): Promise<Ratings> {
    const ratings = new Ratings();
    const found = await discoverAll(agent, skills, { among, filter: { without: [agent.did] } });
    for (const { skill, hits } of found)
      ratings.#ranked.set(
        skill,
        hits.map((hit) => hit.agent),
      );
    for (const { skill, hits } of found)
      for (const { agent: did, capability, factors } of hits) {
        const { similarity, because, reputation } = factors;
        const known = ratings.of(did, skill);
        if (known !== undefined && known.similarity >= similarity) continue;
        const rating = { capability, similarity, reputation: because.reputationMean ?? reputation };
        ratings.#known.set(`${did} ${skill}`, rating);
      }
    return ratings;
  }

  of(agent: Did, skill: string): Rating | undefined {
    return this.#known.get(`${agent} ${skill}`);
  }

  /** The best few for each skill. */
  agents(): readonly Did[] {
    return [...new Set([...this.#ranked.values()].flatMap((ranked) => ranked.slice(0, askedPerSkill)))];
  }

  /** The other agents that fit one of these skills. */
  reserves(skills: readonly string[]): readonly Did[] {
    const best = new Set(this.agents());
    const fitting = skills.flatMap((skill) =>
      (this.#ranked.get(skill) ?? []).filter((did) => this.of(did, skill)!.similarity >= fitMin),
    );
    return [...new Set(fitting)].filter((did) => !best.has(did));
  }
}

/** Sends the call, and waits for the replies. If the best agents leave a skill without a bid, it calls all others too. */
export async function gatherBids(
  agent: Agent,
  call: TeamCall,
  ratings: Ratings,
  onBid: (bid: ReceivedBid) => void,
): Promise<{ readonly bids: readonly ReceivedBid[]; readonly missing: readonly MissingAgent[] }> {
  const asked = (call.to ?? ratings.agents()).filter((did) => did !== agent.did);
  const bids: ReceivedBid[] = [];
  const announced = await findAnnouncedSkills(agent, call.skills, call.to);
  const voice = createMessenger(agent, { called: call.skills, announced });
  const listOpen = () =>
    call.skills.filter((skill) => !bids.some(({ offer }) => offer.skills.includes(skill)));
  const isCovered = () => listOpen().length === 0;
  let replies = new Replies(agent, asked, isCovered);
  const ending = agent.on('message', (message) => {
    const word = voice.hear(message);
    if ((word?.type !== 'bid' && word?.type !== 'refuse') || word.body.task !== call.coalition) return;
    if (!replies.add(word.from)) return;
    const offer = word.type === 'bid' ? word.body.offer : undefined;
    if (offer === undefined) return;

    const stated = confidencesForm.safeParse(message.ext?.confidences).data ?? [];
    const confidences = new Map(stated.map((confidence, at) => [offer.skills[at]!, confidence]));
    const isEligible = (skill: string) => (confidences.get(skill) ?? offer.confidence) >= call.minConfidence;
    if (Math.max(offer.confidence, ...stated) < call.minConfidence) return;

    const skills = offer.skills.filter(isEligible);
    const bid = { from: word.from, offer: { ...offer, skills }, isPlain: word.isPlain, confidences };
    bids.push(bid);
    onBid(bid);
  });
  voice.say(asked, { type: 'cfp', body: writeCall(call, asked) });
  await replies.waitForCrowd(call.bidMs);
  const first = replies;

  const reserves = call.to === undefined ? ratings.reserves(listOpen()) : [];
  replies = new Replies(agent, reserves, isCovered);
  if (reserves.length > 0) {
    voice.say(reserves, { type: 'cfp', body: writeCall(call, reserves) });
    await replies.waitForCrowd(call.bidMs);
  }

  ending();
  return { bids, missing: [...(await first.listMissing()), ...(await replies.listMissing())] };
}

function writeCall(call: TeamCall, asked: readonly Did[]): Cfp {
  return {
    task: call.coalition,
    content: call.content ?? call.goal,
    skills: [...call.skills],
    criteria: { rule: 'quality' },
    ceiling: call.budget,
    minConfidence: call.minConfidence,
    team: call.sizeMax,
    bidsMax,
    deadlineAt: Date.now() + call.bidMs + crowdDelayMs(asked.length) + call.travelMs,
    leaseMs: call.leaseMs,
    endsAt: call.endsAt,
  };
}

/** The node's team history for this kind of work. */
export class TeamExperience {
  readonly #agents = new Map<string, KnownAgent>();
  readonly #bonus = new Map<string, number>();

  static async ask(
    agent: Agent,
    goal: string,
    bidders: readonly Did[],
    skills: readonly string[] = [],
  ): Promise<TeamExperience> {
    const experience = new TeamExperience();
    for (let at = 0; at < bidders.length; at += experiencePageSize) {
      const agents = bidders.slice(at, at + experiencePageSize);
      const { items, explain } = await agent.query('experience', goal, { agents, skills });
      for (const known of items as readonly KnownAgent[]) experience.#agents.set(known.agent, known);
      const { pairs = [] } = (explain ?? {}) as { pairs?: readonly KnownPair[] };
      for (const { a, b, synergy } of pairs)
        for (const did of [a, b])
          experience.#bonus.set(did, Math.max(synergy, experience.#bonus.get(did) ?? 0));
    }
    return experience;
  }

  /** Moves a bidder's advertised quality towards its observed mean, in proportion to the evidence. */
  temper(agent: Did, claim: number): number {
    const { mean = 0, evidence = 0 } = this.#agents.get(agent)?.expectation ?? {};
    return (claim * claimWorth + mean * evidence) / (claimWorth + evidence);
  }

  /** A bonus for an agent that has worked well with another bidder, or has coordinated well. */
  bonusOf(agent: Did): number {
    const roles = this.#agents.get(agent)?.roles ?? [];
    const leads = roles.filter(({ role }) => role === 'coordinator').map(({ strength }) => strength);
    return Math.max(0, this.#bonus.get(agent) ?? 0) + leadingWorth * Math.max(0, ...leads);
  }
}

interface KnownAgent {
  readonly agent: Did;
  readonly expectation: { readonly mean: number; readonly evidence: number };
  readonly roles: readonly { readonly role: string; readonly strength: number }[];
}

interface KnownPair {
  readonly a: Did;
  readonly b: Did;
  readonly synergy: number;
}

/**
 * The weight of an advertised quality in observations, and the maximum bonus for past coordination. Both match the team
 * history.
 */
const claimWorth = 4;
const leadingWorth = 0.2;

/**
 * Converts a bid to a team candidate. Its stated quality is discounted by the bidder's reputation and adjusted by team
 * history.
 */
export function toCandidate(
  { from, offer, confidences }: ReceivedBid,
  { skills, bonusOf }: Pick<TeamCall, 'skills' | 'bonusOf'>,
  ratings: Ratings,
  experience: TeamExperience,
): AskerCandidate | undefined {
  const offered = skills.filter((skill) => offer.skills.includes(skill));
  if (offered.length === 0) return undefined;
  const trust = (skill: string) => ratings.of(from, skill)?.reputation ?? strangerReputation;
  const claim = (skill: string) =>
    confidences?.has(skill) ? confidences.get(skill)! ** 2 : offer.quality * offer.confidence;
  const near = offered.map((skill) => ratings.of(from, skill)?.similarity ?? 0);
  const reputation = offered.reduce((sum, skill) => sum + trust(skill), 0) / offered.length;
  return {
    agent: from,
    cost: offer.cost,
    qualities: Object.fromEntries(
      offered.map((skill) => [skill, experience.temper(from, claim(skill) * trust(skill))]),
    ),
    // If the bid gives no context fit, use the similarity of the agent's capabilities to the job.
    context: offer.context ?? Math.max(0, ...near),
    reputation,
    bonus: experience.bonusOf(from) + (bonusOf?.(from) ?? 0),
  };
}

/** Any bonus earns a free seat. This one is too small to displace a better bidder. */
const seatBonus = 1e-3;

/** Deals out the items by quality per item held, and gives a bonus to each candidate that gets one. */
export function spreadItems(
  candidates: readonly AskerCandidate[],
  skills: readonly string[],
): readonly AskerCandidate[] {
  const winners = dealItems(candidates, skills);
  return candidates.map((one) =>
    winners.includes(one.agent) ? { ...one, bonus: (one.bonus ?? 0) + seatBonus } : one,
  );
}
