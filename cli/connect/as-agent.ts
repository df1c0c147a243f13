/** Runs a command's action through a short-lived agent connection. */
import {
  type Agent,
  type AgentKey,
  connectAgent,
  createAgentKey,
  isAddressed,
  onePerAgent,
} from '../../client/connection/index.ts';
import { listModels } from '../../client/models/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { isAgentNamed } from '../../protocol/identity/agent-name.ts';
import type { MemoryFlags } from '../commands/memory-access.ts';
import { findNodes } from './find-nodes.ts';

export type AgentFlags = Omit<MemoryFlags, 'space'> & {
  /** An environment whose own graph the agent takes for the commons. */
  readonly ownGraphOf?: string;
};

/** Connects as an agent, runs `act`, and disconnects. It uses a new key unless one is given. */
export async function asAgent<Result>(
  flags: AgentFlags,
  key: AgentKey | undefined,
  act: (agent: Agent) => Promise<Result>,
  speaker: Parameters<typeof findNodes>[1] = 'agent',
  reconnectMs = 15_000,
): Promise<Result> {
  const nodes = findNodes(flags, speaker).map((node) => ({ url: node.agentUrl, token: node.token }));
  const agent = await connectAgent({
    nodes,
    name: flags.ownGraphOf ? `person~${flags.ownGraphOf}` : 'person',
    graph: flags.ownGraphOf ? 'own' : 'common',
    key: key ?? (await createAgentKey()),
    reconnectMs,
  });
  return act(agent).finally(() => agent.close());
}

/** The agents that are online under each name or DID, with one instance of each. @throws AmpError AMP-1502 for a name that none has. */
export async function findNamed(agent: Agent, names: readonly string[]): Promise<Did[][]> {
  const online = (await agent.listAgents()).filter((attachedAgent) => attachedAgent.isOnline);
  return names.map((name) => {
    const found = onePerAgent(online.filter((attachedAgent) => isAddressed(attachedAgent, name))).map(
      (attachedAgent) => attachedAgent.did,
    );
    if (found.length > 0) return found;
    // "books" for "books-0".
    const ofKind = online.find((attachedAgent) => isAgentNamed(attachedAgent.name, name));
    if (ofKind !== undefined) return [ofKind.did];
    throw new AmpError(
      'AMP-1502',
      `No agent called "${name}" is online. See \`ampmesh agents\`.${suggest(
        name,
        online.map((attachedAgent) => attachedAgent.name),
      )}`,
    );
  });
}

/** The agents and shared models that `--agent` names. An agent with capabilities wins over a model with its name. */
export async function findMembers(
  agent: Agent,
  names: readonly string[] | undefined,
): Promise<{ readonly only?: readonly Did[]; readonly models?: readonly string[] }> {
  if (names === undefined) return {};
  const able = (await agent.listAgents()).filter(
    (attachedAgent) => attachedAgent.isOnline && attachedAgent.capabilities.length > 0,
  );
  const unknown = names.filter(
    (name) =>
      !able.some(
        (attachedAgent) => isAddressed(attachedAgent, name) || isAgentNamed(attachedAgent.name, name),
      ),
  );
  const shared = unknown.length === 0 ? [] : await listModels(agent, { wantsDown: true });
  const models = unknown.filter((name) => shared.some((model) => model.name === name));
  for (const name of models) {
    const servers = shared.filter((model) => model.name === name);
    if (servers.every(({ isDown }) => isDown)) {
      throw new AmpError(
        'AMP-1406',
        `The server of ${name} on ${servers[0]!.machine} does not answer.`,
        { model: name },
        undefined,
        'Start it, or leave that model out of --agent.',
      );
    }
  }
  const only = await findNamed(
    agent,
    names.filter((name) => !models.includes(name)),
  );
  return { only: only.flat(), ...(models.length > 0 && { models }) };
}
