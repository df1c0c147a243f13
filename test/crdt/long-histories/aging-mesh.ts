/** Simulated nodes with real clients, for tests that cover a long time. Each node may run another release. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openGraph } from '../../../client/define/graph/shared-state.ts';
import { certifyReplicas } from '../../../client/define/index.ts';
import {
  type AgentKey,
  connectAgent,
  createAgentKey,
  defineAgent,
  openMemory,
  startAgents,
} from '../../../client.ts';
import { openViewFolder, type SqliteViewFolder } from '../../../node/adapters/graph-view/index.ts';
import { type CompactionThresholds, markGraphRestored } from '../../../node/runtime/graph/index.ts';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import type { Write } from '../../../protocol/ports.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { runVirtually, type VirtualWorld } from '../../../testing/virtual-world.ts';

export const dayMs = 24 * 3_600_000;
export const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));
export const thisRelease = { createMeshPeer, openViewFolder };
export type Release = typeof thisRelease;

export interface AgingMeshInit {
  readonly nodes: number;
  readonly seed?: number;
  /** By node. A test may change them before a restart. */
  readonly releases?: readonly Release[];
  readonly thresholds?: CompactionThresholds;
  readonly skewsMs?: readonly number[] | undefined;
  /** Uses the SQLite views of real nodes, and their list of members. */
  readonly isOnDisk?: boolean;
}

export interface VisitorInit {
  readonly key?: AgentKey | undefined;
  /** A `replica` is an instance of the agent with its name, and joins spaces. The node holds the key of a `hosted` one. */
  readonly kind?: 'replica' | 'hosted' | undefined;
  readonly resume?: string | undefined;
  /** The nodes to which it fails over. */
  readonly spareNodes?: readonly number[];
}

export type AgingMesh = Awaited<ReturnType<typeof openMesh>>;
export type Visitor = Awaited<ReturnType<AgingMesh['connect']>>;

const ignore = () => undefined;
const graphBuckets = ['frame', 'checkpoint', 'memory-voucher', 'erasable/claim-text-1', 'claim-erasure-1'];

export async function playMesh<Value>(
  init: AgingMeshInit,
  play: (mesh: AgingMesh) => Promise<Value>,
): Promise<Value> {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-aging-'));
  const views = new Map<number, SqliteViewFolder>();
  const traffic = { bytes: 0 };
  const releaseOf = (node: number) => init.releases?.[node] ?? thisRelease;
  let world: VirtualWorld['world'];

  function openHost(node: number, onFatal: (error: unknown) => void) {
    views.get(node)?.close();
    views.set(node, releaseOf(node).openViewFolder(join(folder, String(node)), onFatal));

    const others = () => world.places.filter(({ index, bootCount }) => index !== node && bootCount > 0);
    return {
      views: views.get(node)!,
      listMembers: () => others().map((place) => place.node),
    };
  }

  const createPeer: typeof createMeshPeer = (ports, settings) => {
    const node = Number(settings.nodeName!.slice(1));
    const send = ports.transport.send.bind(ports.transport);
    ports.transport.send = (to, bytes, ...rest) => {
      traffic.bytes += bytes.length;
      return send(to, bytes, ...rest);
    };

    const graphHost = init.isOnDisk ? openHost(node, settings.onFatal) : undefined;
    return releaseOf(node).createMeshPeer(
      { ...ports, graphHost },
      { ...settings, compaction: init.thresholds },
    );
  };

  const peers = { createPeer, skewsMs: init.skewsMs ?? [], wire: true };
  const link = { latency: { kind: 'constant', ms: 2 } } as const;
  try {
    return await runVirtually(
      { nodes: init.nodes, seed: init.seed ?? 1, timeLimitMs: 1e12, link, peers },
      async (virtual) => {
        world = virtual.world;
        return play(await openMesh(virtual, traffic, views));
      },
    );
  } finally {
    for (const view of views.values()) view.close();
    rmSync(folder, { recursive: true });
  }
}

async function openMesh(
  { world, crash }: VirtualWorld,
  traffic: { readonly bytes: number },
  views: Map<number, SqliteViewFolder>,
) {
  const certify = await certifyReplicas(world.mesh);
  const place = (node: number) => world.places[node]!;
  const peer = (node: number) => place(node).peer!;
  const space = (node: number, id = 'commons') => peer(node).memory.space(id as SpaceId)!;
  const rows = (node: number, bucket: string) =>
    place(node).store!.scan(bucket, '', '', Number.MAX_SAFE_INTEGER);
  const backUp = (node: number): Write[] =>
    graphBuckets.flatMap((bucket) => rows(node, bucket).map((row) => ({ bucket, ...row })));

  function boot(...nodes: number[]): void {
    for (const node of nodes) world.boot(node);
  }

  async function start(definition: Parameters<typeof startAgents>[0][number], node: number, key?: AgentKey) {
    const options = { key: key ?? (await createAgentKey()), nodes: [addressOfPlace(node)] };
    const init = {
      certify,
      connect: async () => options,
      onError: (name: string, error: unknown) => void errors.push(`${name}: ${error}`),
      onWarning: ignore,
    };
    return (await startAgents([definition], init))[0]!;
  }

  async function connect(name: string, node: number, init: VisitorInit = {}) {
    const { key, kind, resume, spareNodes = [] } = init;
    const running =
      kind === 'replica' ? await start(defineAgent({ name, onMessage: ignore }), node, key) : undefined;
    const identity =
      kind === 'hosted' ? { ...(resume && { resume }) } : { key: key ?? (await createAgentKey()) };
    const agent =
      running?.agent ??
      (await connectAgent({ name, nodes: [node, ...spareNodes].map(addressOfPlace), ...identity }));

    return {
      agent,
      memory: openMemory(agent, 'commons'),
      graph: openGraph(agent, new AbortController().signal, ignore, (hint) => void hints.push(hint)),
      stop: async () => (running ? running.stop(100) : agent.close()),
    };
  }

  const errors: unknown[] = [];
  const hints: string[] = [];
  return {
    world,
    place,
    peer,
    space,
    rows,
    boot,
    crash,
    start,
    connect,
    /** What the started agents have reported. */
    errors,
    /** The advice that the connected agents have got. */
    hints,
    /** The rows of a node's graph. */
    backUp,
    /** Crashes a node, and starts it with only these rows of its graph. */
    restore(node: number, backup: readonly Write[]): void {
      const deletions = backUp(node).map((row) => ({ ...row, value: null }));
      place(node).store!.commit([...deletions, ...backup]);
      crash(node);
      boot(node);
    },
    /** Ends a node for good, and lets go of its memory and its simulated disk. */
    discard(node: number): void {
      crash(node);
      views.get(node)?.close();
      views.delete(node);
      Object.assign(place(node), { disk: undefined, store: undefined, directory: undefined });
    },
    /** What `ampmesh restore` records, unlike the snapshot of a whole machine. */
    markRestored: (node: number) => markGraphRestored(place(node).store!, Date.now()),
    split: (...groups: number[][]) =>
      world.gossip.partition(groups.map((group) => group.map((node) => place(node).node))),
    heal: () => world.gossip.heal(),
    /** One pass of the hourly upkeep. Returns its number of steps. */
    maintain(node: number, retentionMs = 0): number {
      const { upkeep } = peer(node).memory;
      upkeep.retentionMs = retentionMs;

      const stepCount = upkeep.run().take(10_000).toArray().length;
      if (stepCount === 10_000) throw new Error('The upkeep does not end.');
      return stepCount;
    },
    /** Lets days pass cheaply, while these nodes are off. */
    async skipDays(days: number, ...nodes: number[]): Promise<void> {
      for (const node of nodes) crash(node);
      await sleep(1_000);
      for (let day = 0; day < days; day++) await sleep(dayMs);

      boot(...nodes);
      await sleep(15_000);
    },
    /** The direct traffic of all nodes, in bytes per second. */
    async measureIdle(seconds = 10): Promise<number> {
      const before = traffic.bytes;
      await sleep(seconds * 1_000);
      return (traffic.bytes - before) / seconds;
    },
    /** The texts of the claims that are not retracted. */
    standing(node: number, id?: string): string[] {
      const { view } = space(node, id).graph;
      const claims = Array.from(view.nodes.keys(), (entity) => view.find(entity)!);
      return claims
        .filter(({ status }) => status !== 'retracted')
        .map(({ body }) => body.text)
        .sort();
    },
  };
}
