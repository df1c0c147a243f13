import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  type RunningAgent,
  startAgents,
} from '../../../client.ts';
import { createMeshPeer, type MeshPeerInit } from '../../../node/runtime/mesh-peer.ts';
import type { Store, Transport } from '../../../protocol/ports.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { isAboutToSwitch, runVirtually, type VirtualWorld } from '../../../testing/virtual-world.ts';
import { pause } from '../liveness/scene.ts';

export interface LargeMeshInit {
  readonly nodes: number;
  readonly seed?: number;
  readonly index?: 'auto' | 'dht';
  /** Runs the odd nodes. */
  readonly createOdd?: typeof createMeshPeer | undefined;
  readonly settingsOf?: (node: number) => Partial<MeshPeerInit>;
}

export type LargeMesh = Awaited<ReturnType<typeof openLargeMesh>>;

/** What all nodes have received from each other. */
export interface Traffic {
  bytes: number;
  /** By the kind of packet, such as `mail` or `decision/ballot`. */
  readonly packets: Map<string, number>;
  /** By bucket: the bytes that all nodes have written to their stores. */
  readonly written: Map<string, number>;
  /** Packets of this kind do not arrive. */
  lostKind?: string | undefined;
}

export const range = <Item>(length: number, make: (at: number) => Item) =>
  Array.from({ length }, (_, at) => make(at));

export function onLargeMesh<Value>(
  init: LargeMeshInit,
  play: (mesh: LargeMesh) => Promise<Value>,
): Promise<Value> {
  const { nodes, seed = 1, index, createOdd = createMeshPeer } = init;
  const traffic: Traffic = { bytes: 0, packets: new Map(), written: new Map() };
  const link = { latency: { kind: 'uniform', minMs: 1, maxMs: 20 } } as const;

  const createPeer: typeof createMeshPeer = (ports, settings) => {
    const node = Number(settings.nodeName.slice(1));
    countTraffic(ports.transport, traffic);
    countWrites(ports.store, traffic);
    return (node % 2 === 1 ? createOdd : createMeshPeer)(ports, { ...settings, ...init.settingsOf?.(node) });
  };
  return runVirtually(
    { nodes, seed, link, timeLimitMs: 1e8, peers: { createPeer }, ...(index && { index }) },
    async (virtual) => play(await openLargeMesh(virtual, traffic)),
  );
}

async function openLargeMesh(virtual: VirtualWorld, traffic: Traffic) {
  const peers = virtual.world.places.map(({ index }) => virtual.world.boot(index));
  const warnings: string[] = [];
  await pause(3_000);

  async function startOn(node: number, definition: AgentDefinition): Promise<RunningAgent> {
    const connect = async () => ({ key: await createAgentKey(), nodes: [addressOfPlace(node)] });
    const onWarning = (...facts: unknown[]) => void warnings.push(facts.join(' '));
    const [agent] = await virtual.runOn(node, () =>
      startAgents([defineAgent(definition)], { connect, onWarning }),
    );
    return agent!;
  }

  /** Starts agents on the nodes 0, 1, 2, … in turn, and lets the news of them spread. */
  async function start(definitions: readonly AgentDefinition[]): Promise<RunningAgent[]> {
    const agents = await Promise.all(
      definitions.map((definition, at) => startOn(at % peers.length, definition)),
    );
    await pause(3_000);
    return agents;
  }

  /** With `index: auto`, 64 nodes switch after their first heartbeats. */
  async function awaitDht(): Promise<void> {
    while (isAboutToSwitch(virtual.world, 'auto')) await pause(1_000);
  }

  /** Includes the receipts and repetitions of the next seconds. */
  async function measure<Value>(work: () => Promise<Value>, settleMs = 5_000) {
    traffic.bytes = 0;
    traffic.packets.clear();
    traffic.written.clear();
    const startedAt = Date.now();
    const value = await work();
    const ms = Date.now() - startedAt;

    await pause(settleMs);
    const packets = Object.fromEntries(traffic.packets);
    return {
      value,
      ms,
      megabytes: traffic.bytes / 1e6,
      packets,
      written: Object.fromEntries(traffic.written),
    };
  }

  return {
    ...virtual,
    peers,
    traffic,
    warnings,
    start,
    startOn,
    awaitDht,
    measure,
    user: await startOn(0, { name: 'user' }),
  };
}

function countTraffic(transport: Transport, traffic: Traffic): void {
  const start = transport.start.bind(transport);
  transport.start = (listener, policy) =>
    start((event) => {
      if ('bytes' in event) {
        const kind = kindOf(event.bytes);
        if (kind === traffic.lostKind) return;
        traffic.bytes += event.bytes.length;
        traffic.packets.set(kind, (traffic.packets.get(kind) ?? 0) + 1);
      }
      listener(event);
    }, policy);
}

function countWrites(store: Store, { written }: Traffic): void {
  const commit = store.commit.bind(store);
  store.commit = (writes) => {
    for (const { bucket, key, value } of writes) {
      written.set(bucket, (written.get(bucket) ?? 0) + key.length + (value?.length ?? 0));
    }
    commit(writes);
  };
}

function kindOf(bytes: Uint8Array): string {
  const head = Buffer.from(bytes.subarray(0, 100)).toString();
  const [packet, machine, kind] = ['packet', 'machine', 'kind'].map(
    (key) => head.match(`"${key}":"([\\w-]+)"`)?.[1],
  );
  return [machine ?? packet ?? 'call', kind].filter(Boolean).join('/');
}
