/** One node in the test's process that serves everything the command does, with thin and TypeScript agents. */
import type { ClientOptions } from 'ws';
import { startThinAgent } from '../../../client/thin/index.ts';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  type RunningAgent,
  startAgents,
} from '../../../client.ts';
import type { NodeInit } from '../../../node/node-init.ts';
import { openIntegrations } from '../../../server/integrations.ts';
import { nodesInProcess } from '../../harness/nodes.ts';
import { type JoinedThin, joinThin } from './join-thin.ts';
import type { Frame, ThinHandlers } from './thin-client.ts';

export function createThinMesh(init: Partial<NodeInit> = {}) {
  const mesh = nodesInProcess({ openIntegrations, loadThinAgents: async () => startThinAgent, ...init });
  const agents: RunningAgent[] = [];
  const sockets: JoinedThin[] = [];
  const addressOf = (token = mesh.nodes[0]!.agentToken) => ({ url: mesh.nodes[0]!.agentUrl, token });

  return {
    mesh,
    addressOf,

    async thin(
      { token, ...join }: Frame,
      handlers?: ThinHandlers,
      options?: ClientOptions,
    ): Promise<JoinedThin> {
      const joined = await joinThin(addressOf(token), join, handlers, options);
      sockets.push(joined);
      return joined;
    },

    async typescript(definition: AgentDefinition, token?: string): Promise<RunningAgent> {
      const [agent] = await startAgents([defineAgent(definition)], {
        connect: async () => ({ nodes: [addressOf(token)], key: await createAgentKey() }),
        // It also keeps the agent's usage out of the user's home folder.
        llm: () => 'unused',
        onWarning: () => undefined,
        onError: () => undefined,
      });
      agents.push(agent!);
      return agent!;
    },

    async createToken(name: string, terms: object): Promise<string> {
      const { httpUrl, token } = mesh.nodes[0]!;
      const response = await fetch(`${httpUrl}/tokens`, {
        method: 'POST',
        headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
        body: JSON.stringify({ name, expiresAt: Date.now() + 3_600_000, ...terms }),
      });
      if (!response.ok) throw new Error(await response.text());
      return ((await response.json()) as { token: string }).token;
    },

    async stopAgents(): Promise<void> {
      for (const { socket } of sockets.splice(0)) socket.close(1000);
      await Promise.all(agents.splice(0).map((agent) => agent.stop(0)));
    },
  };
}
