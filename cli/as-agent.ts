/** Runs a command's action through a short-lived agent connection. */
import { type Agent, type AgentKey, connectAgent, createAgentKey } from '../client/connection/index.ts';
import { isAgentNamed } from '../protocol/agent-name.ts';
import type { Did } from '../protocol/brand.ts';
import { AmpError } from '../protocol/errors.ts';
import { suggest } from '../protocol/suggest.ts';
import type { MemoryFlags } from './commands/memory-access.ts';
import { findNodes } from './find-nodes.ts';

export type AgentFlags = Omit<MemoryFlags, 'space'>;

/** Connects as an agent, runs `act`, and disconnects. It uses a new key unless one is given. */
export async function asAgent<Result>(
  flags: AgentFlags,
  key: AgentKey | undefined,
  act: (agent: Agent) => Promise<Result>,
): Promise<Result> {
  const nodes = findNodes(flags, 'agent').map((node) => ({ url: node.agentUrl, token: node.token }));
  const agent = await connectAgent({
    nodes,
    name: 'person',
    key: key ?? (await createAgentKey()),
    reconnectMs: 15_000,
  });
  return act(agent).finally(() => agent.close());
}

/** The agents that are online under each name or DID. @throws AmpError AMP-1502 for a name that none has. */
export async function findNamed(agent: Agent, names: readonly string[]): Promise<Did[][]> {
  const online = (await agent.listAgents()).filter((one) => one.isOnline);
  return names.map((name) => {
    const found = online.filter((one) => one.name === name || one.did === name).map((one) => one.did);
    if (found.length > 0) return found;
    // "books" for "books-0".
    const ofKind = online.find((one) => isAgentNamed(one.name, name));
    if (ofKind !== undefined) return [ofKind.did];
    throw new AmpError(
      'AMP-1502',
      `No agent called "${name}" is online. See \`ampmesh agents\`.${suggest(
        name,
        online.map((one) => one.name),
      )}`,
    );
  });
}
