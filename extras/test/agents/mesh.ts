import { join } from 'node:path';
import {
  type Agent,
  type AskInit,
  ask,
  connectAgent,
  createAgentKey,
  type JobResult,
  type NodeAddress,
} from '../../../client.ts';
import type { RunningNode } from '../../../node/start-node.ts';
import type { Did } from '../../../protocol/brand.ts';
import { nodesInProcess, until } from '../../../test/harness/nodes.ts';
import { catalog } from '../../agents/catalog.ts';
import { createDomainSimilarity, type StartedAgent, startAgent } from '../../agents/start-agent.ts';
import type { GivenFile } from '../../agents/work/index.ts';

export interface TestMesh {
  readonly asker: Agent;
  readonly addresses: readonly NodeAddress[];
  /** Removed at the end. */
  readonly folder: string;
  /** What agents noted, in order: "statistics: offers: …". */
  readonly notes: readonly string[];
  ask(query: string, files?: readonly GivenFile[], rest?: Partial<AskInit>): Promise<JobResult>;
  /** Start one more agent while the mesh runs. */
  join(name: string, told?: { pace?: number }): Promise<StartedAgent>;
  /** Drops an agent's connection as if its process had been killed. */
  leave(name: string): void;
  /** Start again those of them that left. */
  joinMissing(names: readonly string[]): Promise<void>;
  didOf(name: string): Did | undefined;
  /** A bare agent, attached to the next node in turn. */
  attach(name: string): Promise<Agent>;
  readonly nodes: readonly RunningNode[];
  stop(): Promise<void>;
}

/** An agent of one or several skills, under a name of its own. */
export interface TestAgent {
  readonly name: string;
  readonly skills: readonly string[];
}

/** Start nodes that know each other, and the named agents in turn on each. */
export async function startMesh(told: {
  nodes: number;
  /** Names of the catalog, or agents of several skills. */
  agents: readonly (string | TestAgent)[];
  pace?: number;
  inputTimeoutMs?: number;
  /** Longer than an asker's usual one: tests share their cores. */
  offerWindowMs?: number;
}): Promise<TestMesh> {
  const mesh = nodesInProcess({ blobBytesMax: 1024 ** 3, messagesPerSecondMax: 1000, wakeThreshold: 0 });
  const { nodes, folder } = mesh;
  const similarity = createDomainSimilarity();
  const notes: string[] = [];
  const agents = new Map<string, StartedAgent>();
  const bare: Agent[] = [];
  for (let at = 0; at < told.nodes; at += 1) {
    await mesh.start({ name: `node-${at}`, data: join(folder, String(at)) });
  }
  const addresses: NodeAddress[] = nodes.map((node) => ({ url: node.agentUrl, token: node.agentToken }));
  const from = (at: number): NodeAddress[] =>
    addresses.map((_, index) => addresses[(at + index) % addresses.length]!);

  async function start(definition: string | TestAgent, more: { pace?: number } = {}): Promise<StartedAgent> {
    const { name, skills: domains } =
      typeof definition === 'string' ? { name: definition, skills: [definition] } : definition;
    const modules = domains.map((domain) => catalog.get(domain)!);
    const started = await startAgent(modules, {
      name,
      nodes: from(agents.size),
      similarity,
      ...(told.inputTimeoutMs === undefined ? {} : { inputTimeoutMs: told.inputTimeoutMs }),
      pace: more.pace ?? told.pace ?? 0,
      onNote: (agent, note) => notes.push(`${agent}: ${note}`),
    });
    agents.set(name, started);
    return started;
  }

  for (const agent of told.agents) await start(agent);
  const asker = await connectAgent({
    nodes: addresses,
    name: 'asker',
    key: await createAgentKey(),
    capabilities: [],
  });

  /** Bidding closes once the known agents have replied, so the asker's node must know them all. */
  async function untilAllKnown(): Promise<void> {
    for (const { agent } of agents.values()) {
      await until(async () => {
        const [listed] = await asker.listAgents([agent.did]);
        return listed?.isOnline === true && listed.capabilities.length > 0;
      });
    }
  }

  await untilAllKnown();
  return {
    asker,
    addresses,
    folder,
    notes,
    async ask(query, files = [], rest = {}) {
      const kept = await Promise.all(
        files.map((file) =>
          asker.blobs.put(file.name, file.mediaType || 'application/octet-stream', file.bytes),
        ),
      );
      return ask(asker, { query, files: kept, offerWindowMs: told.offerWindowMs ?? 5_000, ...rest });
    },
    join: start,
    leave(name) {
      agents.get(name)?.stop();
      agents.delete(name);
    },
    async joinMissing(names) {
      for (const name of names) if (!agents.has(name)) await start(name);
      await untilAllKnown();
    },
    didOf: (name) => agents.get(name)?.agent.did,
    async attach(name) {
      const key = await createAgentKey();
      const agent = await connectAgent({ nodes: from(bare.length), name, key, capabilities: [] });
      bare.push(agent);
      return agent;
    },
    nodes,
    async stop() {
      asker.close();
      for (const agent of bare) agent.close();
      for (const { stop } of agents.values()) stop();
      await mesh.stop();
    },
  };
}
