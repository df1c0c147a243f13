/** Offers an LLM agent's capability to the broadcasts that it fits. The node's search decides, so no LLM is called. */
import type { Agent, DeliveredOf } from '../../../client/connection/index.ts';
import {
  answerBroadcast,
  discoverAll,
  findOwnSkills,
  fitMin,
  plainConfidence,
} from '../../../client/internal.ts';
import { declineMark } from '../../../protocol/job/messages.ts';
import type { ModelAgentInit } from './assemble-agent-loop.ts';

/** A request that fits so many agents is about a field, and not about one skill. */
const broadMin = 2;

/** Returns a function that stops. */
export function answerBroadcasts(agent: Agent, { can, isPaused }: ModelAgentInit): () => void {
  async function answer(asked: DeliveredOf<'broadcast'>): Promise<void> {
    const confidence = isPaused?.() ? 0 : await judge(agent, asked);
    await answerBroadcast(agent, asked, confidence > 0 ? { offer: can, confidence } : undefined);
  }

  return agent.on('message', (message) => {
    if (message.type !== 'broadcast' || message.job === true || message.space !== undefined) return;
    if (!message.delivery?.history) answer(message).catch(agent.report);
  });
}

/** Returns the confidence of an offer, or 0. */
async function judge(agent: Agent, { query, from, ext }: DeliveredOf<'broadcast'>): Promise<number> {
  const text = query.slice(0, 500).toWellFormed();
  if (text.trim() === '') return 0;
  if ((await findOwnSkills(agent, [text])).length > 0) return plainConfidence;

  // Requesters want declines only in a small mesh. In a large one, each agent would rank all others.
  return ext?.[declineMark] === true ? judgeAsRunnerUp(agent, text, from) : 0;
}

/**
 * A field has helpers whose description is far from the request, such as a city's expert for a trip. A threshold that
 * admits them admits many unrelated agents too. So only the next nearest agent offers, with its similarity as confidence.
 */
async function judgeAsRunnerUp(agent: Agent, text: string, requester: string): Promise<number> {
  const [found] = await discoverAll(agent, [text], { similarityMin: 0 });
  const hits = (found?.hits ?? [])
    .filter((hit) => hit.agent !== requester)
    .sort((a, b) => b.factors.similarity - a.factors.similarity);

  const fitting = hits.filter(({ factors }) => factors.similarity >= fitMin);
  const runnerUp = hits.find((hit) => !fitting.some((one) => one.agent === hit.agent));
  const isBroad = new Set(fitting.map(({ record }) => record.text)).size >= broadMin;
  if (runnerUp === undefined || !isBroad) return 0;

  const isOwn = (runnerUp.instances ?? [runnerUp]).some((one) => one.agent === agent.did);
  return isOwn ? runnerUp.factors.similarity : 0;
}
