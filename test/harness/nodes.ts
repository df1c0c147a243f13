/** A closed mesh of real nodes on loopback, with agents on their sockets: in the test's own process, or as processes that can be killed. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type Agent,
  type AgentInit,
  type CapabilityAnnouncement,
  connectAgent,
  createAgentKey,
} from '../../client.ts';
import { localSwarmKey, type NodeProcess, type SpawnNodeInit } from '../../node/local/spawn-node.ts';
import type { NodeInit } from '../../node/node-init.ts';
import type { RunningNode } from '../../node/start-node.ts';
import { importClientOfOldNode } from '../package/unpack-release.ts';
import { spawnNode } from './command.ts';
import { type ReservedPort, reservePort } from './reserve-port.ts';

type Capabilities = readonly CapabilityAnnouncement[];

interface TestNodes<Node, Init> {
  readonly nodes: readonly Node[];
  /** Removed by `stop`. */
  readonly folder: string;
  readonly mesh: string;
  /** Start one more node; it knows the addresses of all others. */
  start(own?: Partial<Init>): Promise<Node>;
  startSome(count: number): Promise<TestNodes<Node, Init>>;
  /** Start a node that has ended again, on its data. With its old `port`, its agents find it where it was. */
  restart(at: number, own?: Partial<Init>): Promise<Node>;
  /** Attach an agent with a key of its own to this node only. */
  attach(node: Node | number, name: string, capabilities?: Capabilities): Promise<Agent>;
  /** Attaches an agent whose key the node holds. `resume` is the resume token of an earlier agent with that name. */
  host(node: Node | number, name: string, capabilities: Capabilities, resume?: string): Promise<Agent>;
  stop(): Promise<void>;
}

export type NodesInProcess = TestNodes<RunningNode, NodeInit>;
export type NodesAsProcesses = TestNodes<NodeProcess, SpawnNodeInit>;

/** Quick to start, and a test can look inside them. */
export function nodesInProcess(shared: Partial<NodeInit> = {}): NodesInProcess {
  return createNodes<RunningNode, NodeInit>({
    async start(place, own) {
      // Loading libp2p takes a second, which tests of processes need not pay.
      const { startNode } = await import('../../node/start-node.ts');
      return startNode({ ...onLoopback, ...place, ...shared, ...own });
    },
    addressesOf: (node) => node.transport.addresses(),
    end: (node) => node.stop(),
  });
}

/** `ampmesh node` as people run it: for tests of flags, of memory and of `kill -9`. */
export function nodesAsProcesses(shared: Partial<SpawnNodeInit> = {}): NodesAsProcesses {
  return createNodes<NodeProcess, SpawnNodeInit>({
    start: (place, own) => spawnNode({ ...place, ...shared, ...own }),
    addressesOf: (node) => node.addresses,
    end: (node) => node.kill(),
  });
}

/** Polls until the condition holds and returns the elapsed ms. The test's timeout bounds the wait. */
export async function until(holds: () => boolean | Promise<boolean>): Promise<number> {
  const startedAt = performance.now();
  while (!(await holds())) await new Promise((resolve) => setTimeout(resolve, 20));
  return performance.now() - startedAt;
}

/** Resolves once an agent's node knows where the others are attached. */
export async function untilKnown(agent: Agent, others: readonly Agent[]): Promise<void> {
  await until(async () => {
    const { items } = await agent.query('agents', undefined, { agents: others.map((other) => other.did) });
    return items.length === others.length;
  });
}

type Place = Pick<NodeInit, 'name' | 'data' | 'mesh' | 'bootstrap' | 'port'>;

const onLoopback: Omit<NodeInit, keyof Place> = {
  host: ['127.0.0.1'],
  listen: ['/ip4/127.0.0.1/tcp/0'],
  announce: [],
  mdns: false,
  relay: false,
  swarmKey: localSwarmKey,
  hosts: [],
  origins: [],
  blobBytesMax: 2 ** 20,
  messagesPerSecondMax: 20_000,
  wakeThreshold: 0.2,
  onFatal(error) {
    throw error;
  },
};

function createNodes<Node extends RunningNode | NodeProcess, Init>(kind: {
  start(place: Place, own: Partial<Init>): Promise<Node>;
  addressesOf(node: Node): readonly string[];
  end(node: Node): Promise<void>;
}): TestNodes<Node, Init> {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-nodes-'));
  const mesh = `test-${folder.slice(-6)}`;
  const nodes: Node[] = [];
  const settings: Partial<Init>[] = [];
  const agents: Agent[] = [];
  const ports: ReservedPort[] = [];

  async function startAt(at: number, own: Partial<Init> = {}): Promise<Node> {
    const bootstrap = nodes.filter((_, other) => other !== at).flatMap(kind.addressesOf);
    settings[at] = { ...settings[at], ...own };

    // Tests restart a node on its old port, or expect nothing to listen there.
    const reserved = await reservePort();
    ports.push(reserved);

    const node = await kind.start(
      { name: `n${at}`, data: join(folder, `n${at}`), mesh, bootstrap, port: reserved.port },
      settings[at],
    );
    nodes[at] = node;
    return node;
  }

  async function connect(node: Node | number, init: Omit<AgentInit, 'nodes'>): Promise<Agent> {
    const at = typeof node === 'number' ? node : nodes.indexOf(node);
    const { agentUrl: url, agentToken: token } = typeof node === 'number' ? nodes[node]! : node;
    const { command }: { command?: string } = settings[at] ?? {};
    const client = (await importClientOfOldNode(command)) ?? { connectAgent };
    const agent = await client.connectAgent({ nodes: [{ url, token }], ...init });
    agents.push(agent);
    return agent;
  }

  return {
    nodes,
    folder,
    mesh,
    start: (own) => startAt(settings.length, own),
    async startSome(count) {
      for (let started = 0; started < count; started += 1) await this.start();
      return this;
    },
    restart: startAt,
    attach: async (node, name, capabilities = []) =>
      connect(node, { name, key: await createAgentKey(), capabilities }),
    host: (node, name, capabilities, resume) =>
      connect(node, { name, capabilities, ...(resume === undefined ? {} : { resume }) }),
    async stop() {
      for (const agent of agents) agent.close();
      await Promise.all(nodes.map(kind.end));
      for (const port of ports.splice(0)) port.release();
      rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
    },
  };
}
