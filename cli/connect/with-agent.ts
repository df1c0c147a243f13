import type { Agent } from '../../client/connection/index.ts';
import { findNodes, type NodeChoice } from './find-nodes.ts';

/** Runs `act` with an agent that has no name and no skills. */
export async function withAgent(flags: NodeChoice, act: (agent: Agent) => Promise<void>): Promise<void> {
  const { connectAgent } = await import('../../client/connection/index.ts');
  const agent = await connectAgent({
    nodes: findNodes(flags, 'agent').map((node) => ({ url: node.agentUrl, token: node.token })),
  });
  await act(agent).finally(() => agent.flush().finally(() => agent.close()));
}
