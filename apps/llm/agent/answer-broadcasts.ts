/** Offers an LLM agent's capability to the broadcasts that it fits. The node's search decides, so no LLM is called. */
import type { Agent, DeliveredOf } from '../../../client/connection/index.ts';
import { answerBroadcast, findOwnSkills, plainConfidence } from '../../../client/internal.ts';
import type { ModelAgentInit } from './assemble-agent-loop.ts';

/** Returns a function that stops. */
export function answerBroadcasts(agent: Agent, { can, isPaused }: ModelAgentInit): () => void {
  async function answer(asked: DeliveredOf<'broadcast'>): Promise<void> {
    const text = asked.query.slice(0, 500).toWellFormed();
    const mayOffer = text.trim() !== '' && !isPaused?.();
    const fits = mayOffer && (await findOwnSkills(agent, [text])).length > 0;
    await answerBroadcast(agent, asked, fits ? { offer: can, confidence: plainConfidence } : undefined);
  }

  return agent.on('message', (message) => {
    if (message.type !== 'broadcast' || message.job === true || message.space !== undefined) return;
    if (!message.delivery?.history) answer(message).catch(agent.report);
  });
}
