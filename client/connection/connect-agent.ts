import { openAgent } from './agent.ts';
import { createAgentKey } from './agent-key.ts';
import type { Agent, AgentInit } from './agent-types.ts';
import { findLocalNodes } from './find-local-nodes.ts';

/**
 * Joins the mesh as an agent. In Node.js, every option may be omitted.
 *
 * Without `nodes`, it uses the node that the `ampmesh` command would use: `AMPMESH_NODE`, or else the node of the current
 * project. With a `name` and no `key`, the node holds the key, and the agent keeps its identity across restarts. With
 * neither, the agent gets a new identity that ends with the connection, which suits a program that only asks or searches.
 *
 * @example
 * const agent = await connectAgent({ name: 'counter', capabilities: [{ text: 'Counts the words of a text' }] });
 * @throws AmpError AMP-1503 if no node is running or none answers
 */
export async function connectAgent(init: Partial<AgentInit> = {}): Promise<Agent> {
  const isAnonymous = init.name === undefined && init.key === undefined && init.resume === undefined;
  const identity = isAnonymous ? { key: await createAgentKey(), transient: true } : {};
  const hasKey = isAnonymous || init.key !== undefined;
  // An agent whose key its node holds cannot fail over to another node.
  const nodes = init.nodes ?? findLocalNodes().slice(0, hasKey ? undefined : 1);
  return openAgent({ ...init, ...identity, name: init.name ?? 'client', nodes });
}
