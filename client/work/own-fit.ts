/** Whether a request is for an agent that cannot judge by itself: the node compares it with what the agent announced. */
import { type Agent, type Delivered, type DeliveredOf, sendOrReport } from '../connection/index.ts';

/** Least similarity for an offer. The same at which a running job looks for more agents. */
export const fitMin = 0.25;
/** The same for all such agents, so that their record decides between them. */
export const plainConfidence = 0.6;

/** Let a worker of `serveWork` answer `ask` too: it offers where it fits, and gets the question as a task. The answer ends it. */
export function offerForAsks(agent: Agent, similarityMin = fitMin): () => void {
  return agent.on('message', (message) => {
    if (isFittingAsk(message, similarityMin)) void offerPlainly(agent, message);
  });
}

/** Whether the message is a new question to the mesh that is near enough to the receiver's capabilities. */
export function isFittingAsk(message: Delivered, min = fitMin): message is DeliveredOf<'broadcast'> {
  if (message.type !== 'broadcast' || message.space !== undefined || message.delivery?.history) return false;
  // Who is asked by name was found by meaning before.
  return (message.delivery?.similarity ?? fitMin) >= min;
}

/** Offer without naming parts: the asker then sends the question as a task. */
export function offerPlainly(agent: Agent, { from, id, thread = id }: DeliveredOf<'broadcast'>) {
  const offer = agent.capabilities.map(({ text }) => text).join('; ');
  return sendOrReport(agent, {
    type: 'capability_match',
    to: from,
    parent: id,
    thread,
    confidence: plainConfidence,
    offer,
  });
}

/** Those of the skills for which a search finds this agent. */
export async function findOwnSkills(
  agent: Agent,
  skills: readonly string[],
  min = fitMin,
): Promise<string[]> {
  if (skills.length === 0) return [];
  const found = await agent.discover(skills, { similarityMin: min, limit: 100 });
  return found.filter(({ hits }) => hits.some((hit) => hit.agent === agent.did)).map(({ skill }) => skill);
}
