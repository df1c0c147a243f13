/** Two LLM agents with scripted models. Each knows one fact, so a whole answer needs the team. */

import { type Model, serveModel } from '../../../apps/llm/agent/index.ts';
import { connectAgent, createAgentKey } from '../../../client.ts';
import type { useIntegrationMesh } from '../../harness/integration-mesh.ts';

const members = {
  trains: { can: 'Knows which train goes to Lisbon', fact: 'Train 41' },
  hotels: { can: 'Knows which hotel to book in Lisbon', fact: 'Hotel Sol' },
};

export async function startChatTeam({
  mesh,
  atEnd,
}: Pick<ReturnType<typeof useIntegrationMesh>, 'mesh' | 'atEnd'>): Promise<void> {
  const nodes = mesh.nodes.map(({ agentUrl: url, agentToken: token }) => ({ url, token }));
  for (const [name, { can, fact }] of Object.entries(members)) {
    const call: Model = async ({ prompt, schema }) => ({
      text: reply(prompt, schema !== undefined, fact),
      tokenCount: 50,
    });
    // Like an agent from a file, it receives every request.
    const agent = await connectAgent({
      nodes,
      name,
      capabilities: [{ text: can }],
      threshold: 0,
      key: await createAgentKey(),
    });
    atEnd(() => agent.close());
    serveModel(agent, { can, models: [{ name: 'scripted', call }] });
  }
}

function reply(prompt: string, isPlan: boolean, ownFact: string): string {
  const isFollowUp = prompt.includes('Say it again');
  const tasks = Object.keys(members).map((agent) => ({
    agent,
    task: `What do you know, ${agent}?`,
    after: [],
  }));
  if (isPlan) {
    return JSON.stringify({ plan: isFollowUp ? { action: 'answer' } : { action: 'gather', tasks } });
  }
  const facts = Object.values(members).flatMap(({ fact }) =>
    prompt.includes(fact) || (fact === ownFact && !isFollowUp) ? fact : [],
  );
  if (isFollowUp) return `Again: ${facts.join(' and ')}.`;
  return prompt.includes('final answer') ? `Take ${facts.join(' and ')}.` : ownFact;
}
