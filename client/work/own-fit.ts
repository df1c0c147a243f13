/**
 * Decides whether a request fits an agent that has no judgement of its own, by comparing it with the agent's
 * capabilities.
 */

import { listSubrequests } from '../../protocol/attention/index.ts';
import { jobMessage } from '../../protocol/job/messages.ts';
import { coderMark, readBaseCommit, toolsTag } from '../../protocol/own-marks.ts';
import {
  type Agent,
  type Delivered,
  type DeliveredOf,
  discoverAll,
  sendOrReport,
} from '../connection/index.ts';

/** The minimum similarity for an offer. A running job uses the same value to look for more agents. */
export const fitMin = 0.25;
/** The confidence that all such agents bid, so that reputation decides between them. */
export const plainConfidence = 0.6;
const busyConfidence = 0.5;
/** An agent whose similarity is higher by this factor is clearly the intended one. */
export const nearerFactor = 1.5;
/**
 * A question that fits no agent well still goes to the nearest one, if it reaches this share of its threshold. A
 * command does not, because a wrong action does more harm than a wrong answer.
 */
const nearestShare = 0.6;
/**
 * Share of the threshold that suffices to consider a broadcast. Nodes route broadcasts without the embedding model,
 * which may score them far higher.
 */
export const wakeShare = 0.2;
/** A failure reason meaning that the request is out of the worker's scope. It does not count as a failure. */
export const notItsDomain = 'the work is outside its skills';
/** The DHT and a node's own index compute the same similarity in different ways. */
const roundingError = 1e-6;
/** Texts in one search. */
const searchedMax = 8;

/**
 * Lets a `serveWork` worker answer `ask`: it offers for matching requests and receives them as tasks. Returns a
 * function that stops.
 */
export function offerForAsks(agent: Agent, similarityMin = fitMin, isPure = false): () => void {
  return agent.on('message', (message) => {
    if (isFittingAsk(message, similarityMin * wakeShare)) {
      void offerPlainly(agent, message, similarityMin, isPure ? { pure: true } : {});
    }
  });
}

/** Like {@link offerForAsks}, for a worker that may have effects. */
export function offerIfNamed(agent: Agent): () => void {
  return agent.on('message', (message) => {
    if (isFittingAsk(message, -1) && isNamedIn(agent, message)) void sendOffer(agent, message, {});
  });
}

interface CoderState {
  /** Why the agent cannot start from this commit. */
  findObstacle(baseCommit: string | undefined): Promise<string | undefined>;
  isBusy(): boolean;
}

/**
 * Like {@link offerForAsks}, for an agent that changes code. It also offers for a follow-up to a request that fits it, and
 * tells the requester why it cannot start from the requester's commit. The agent must receive all broadcasts.
 */
export function offerAsCoder(agent: Agent, min: number, coder: CoderState): () => void {
  async function offer(asked: DeliveredOf<'broadcast'>): Promise<unknown> {
    const { from: to, id, thread = id, context } = asked;
    const fitsEarlier = () =>
      typeof context?.earlier === 'string' &&
      isForAgent(agent, { ...asked, query: context.earlier }, min, false);
    const isFitting = (await isForAgent(agent, asked, min, false)) || (await fitsEarlier());
    if (!isFitting) return;
    const trouble = await coder.findObstacle(readBaseCommit(asked));
    if (trouble !== undefined) {
      return agent.send({ ...jobMessage(id, { judging: { forMs: 0, trouble } }), to, thread });
    }
    return sendOffer(agent, asked, {
      ext: { [coderMark]: true },
      ...(coder.isBusy() && { confidence: busyConfidence }),
    });
  }
  return agent.on('message', (message) => {
    if (isFittingAsk(message, -1)) offer(message).catch(agent.report);
  });
}

/** Whether the message is a new question to the mesh that is near enough to the receiver's capabilities. */
export function isFittingAsk(message: Delivered, min = fitMin): message is DeliveredOf<'broadcast'> {
  if (message.type !== 'broadcast' || message.space !== undefined || message.delivery?.history) return false;
  // A request sent to a named agent has no similarity, so `offerPlainly` looks it up.
  return (message.delivery?.similarity ?? 1) >= min;
}

/** Whether the request, or one of its sub-requests, fits this agent and no other agent fits it far better. */
async function isMeant(agent: Agent, { id, query, from, delivery }: DeliveredOf<'broadcast'>, min: number) {
  const whole = query.slice(0, 1_000).toWellFormed();
  const wishes = [...new Set([whole, ...listSubrequests(whole)])].slice(0, searchedMax);
  // A question begins with a word such as `what` or `how`, or ends with `?` and has neither `you` nor
  // `please`.
  const isQuestion = /^(wh(at|o|en|ere|ich|y)|how)|^(?!.*\b(you|please)\b).*\?\s*$/i.test(whole);
  const found = await discoverAll(agent, wishes, {
    similarityMin: min * nearestShare,
    among: [agent.did],
    rival: { broadcast: id, from },
  });
  return found.some(({ skill, hits }) => {
    const nearest = (some: typeof hits) => Math.max(0, ...some.map((hit) => hit.factors.similarity));
    const woken = skill === whole ? (delivery?.similarity ?? 0) : 0;
    const searched = nearest(hits.filter((hit) => hit.agent === agent.did));
    const best = nearest(hits.filter((hit) => hit.agent !== from));
    if (isQuestion && skill === whole && searched > 0 && searched >= best - roundingError) return true;
    const own = Math.max(woken, searched);
    return own >= min && own * nearerFactor >= best;
  });
}

/** Offers to take the whole request as a direct task, unless another agent clearly fits better. */
export async function offerPlainly(
  agent: Agent,
  asked: DeliveredOf<'broadcast'>,
  min = fitMin,
  marks: { readonly pure?: boolean; readonly skill?: string } = {},
) {
  return (
    (await isForAgent(agent, asked, min, marks.pure === true)) && sendOffer(agent, asked, { ext: marks })
  );
}

/** Whether the requester has chosen this agent by its name. Only then may a question run something with effects. */
export function isNamedIn(agent: Agent, { to, ext }: DeliveredOf<'broadcast'>): boolean {
  return to === agent.did && ext?.chosen === 'by-name' && ext.isUnnamed !== true;
}

async function isForAgent(
  agent: Agent,
  asked: DeliveredOf<'broadcast'>,
  min: number,
  isPure: boolean,
): Promise<boolean> {
  // A requester's guess does not override a raised threshold, and does not select a poorly fitting worker with side effects.
  const chosen = asked.to === agent.did ? asked.ext?.chosen : undefined;
  const hasFittingSkill = async () => {
    const query = asked.query.slice(0, 500).toWellFormed();
    const fittingSkills = await findOwnSkills(agent, [query], min).catch(() => []);
    return fittingSkills.length > 0;
  };
  const isGuessed = chosen === 'by-guess' && min <= fitMin;
  const isChosen = chosen === 'by-name' || (isGuessed && (isPure || (await hasFittingSkill())));
  // If the search fails, fall back to the similarity with which the node delivered the broadcast.
  return (
    min <= 0 || isChosen || isMeant(agent, asked, min).catch(() => (asked.delivery?.similarity ?? 0) >= min)
  );
}

function sendOffer(
  agent: Agent,
  asked: DeliveredOf<'broadcast'>,
  terms: { readonly confidence?: number; readonly ext?: Record<string, boolean | string> },
) {
  const { from, id, thread = id } = asked;
  const offer = agent.capabilities
    .flatMap(({ text, tags }) => (tags?.includes(toolsTag) ? [] : text))
    .join('; ');
  return sendOrReport(agent, {
    type: 'capability_match',
    to: from,
    parent: id,
    thread,
    confidence: plainConfidence,
    offer,
    ...terms,
    ext: { ...terms.ext, taskOnly: true },
  });
}

/** Returns the subset of `skills` for which discovery finds this agent. */
export async function findOwnSkills(
  agent: Agent,
  skills: readonly string[],
  min = fitMin,
): Promise<string[]> {
  const found = await discoverAll(agent, skills, { similarityMin: min, among: [agent.did] });
  return found.filter(({ hits }) => hits.length > 0).map(({ skill }) => skill);
}
