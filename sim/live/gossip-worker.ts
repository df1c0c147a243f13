/** A worker process that hosts some of the gossip-only peers of a live run. */
import type { NodeId } from '../../protocol/brand.ts';
import { connectPopulation, linkPopulation } from '../gossip/population.ts';
import { hasBit } from '../network/peer-graph.ts';
import { Lateness } from './link-delay.ts';
import { createLivePeer, type LiveCounts, type LivePeer } from './live-peer.ts';
import { drawPeerSeed, type LivePlan } from './live-plan.ts';
import type { LookupTrace } from './lookup-trace.ts';
import { serveCalls } from './worker-calls.ts';

/** A peer's identity and address. */
export interface PeerSeat {
  readonly index: number;
  readonly node: NodeId;
  readonly address: string;
  /** The peer's 32-byte position in Kademlia's key space. */
  readonly place: Uint8Array;
}

/** `from` has no gossip stream to `to`. */
export interface Missing {
  readonly from: number;
  readonly to: number;
}

export interface WorkerReport {
  /** Three numbers per delivery: publication, receiver, and ms on the monotonic clock. */
  readonly arrivals: Float64Array;
  readonly counts: LiveCounts;
  /** A histogram of timer lag, in steps of 0.1 ms. */
  readonly lateness: Float64Array;
  readonly processorMs: number;
  readonly meshDegrees: readonly number[];
}

/** The methods of a worker process of kind `gossip`. */
export type GossipWorker = {
  start(argument: {
    readonly plan: LivePlan;
    readonly indices: readonly number[];
  }): Promise<readonly PeerSeat[]>;
  /** Dials the missing connections of the graph. Returns the neighbour pairs that still lack a gossip stream. */
  connect(argument: { readonly seats: readonly PeerSeat[] }): Promise<readonly Missing[]>;
  /** Closes these connections at the ends that run in this worker. */
  drop(argument: { readonly seats: readonly PeerSeat[]; readonly missing: readonly Missing[] }): void;
  subscribe(argument: undefined): void;
  /** Resets the counters before the measurement. */
  clear(argument: undefined): void;
  /** Publishes a message and returns the time of publication. */
  publish(argument: { readonly index: number; readonly publication: number; readonly bytes: number }): number;
  report(argument: undefined): WorkerReport;
  /** Allows every peer to connect to every other, as lookups require. */
  open(argument: undefined): void;
  lookup(argument: {
    readonly index: number;
    readonly key: Uint8Array;
    readonly count: number;
  }): Promise<LookupTrace>;
};

/** Concurrent dials per worker. This hides the link delays without overloading the CPU. */
const parallelDials = 16;
/** How long a dial waits for its gossip stream before the next dial starts. */
const greetingMs = 5_000;
/** How long to wait for all neighbours to open their gossip streams before retrying. */
const streamsMs = 5_000;
const lookMs = 20;

export function serveGossipPeers(): void {
  const peers = new Map<number, LivePeer>();
  const neighbours = new Map<number, Set<NodeId>>();
  const indexAtPort = new Map<number, number>();
  const lateness = new Lateness();
  let graph: ReturnType<typeof connectPopulation>;
  let arrivals: number[] = [];
  let isOpen = false;
  let cpuAtStart = process.cpuUsage();

  async function start({
    plan,
    indices,
  }: Parameters<GossipWorker['start']>[0]): Promise<readonly PeerSeat[]> {
    graph = connectPopulation(plan);
    const link = linkPopulation(plan);
    const seats: PeerSeat[] = [];
    for (const index of indices) {
      neighbours.set(index, new Set());
      const peer = await createLivePeer({
        link,
        self: index,
        lateness,
        peerAtPort: (port) => indexAtPort.get(port),
        keySeed: drawPeerSeed(plan.seed, index),
        meshId: 'c'.repeat(32),
        settings: plan.settings ?? {},
        mayConnect: (node) => isOpen || neighbours.get(index)!.has(node),
        arrived: (publication, atMs) => arrivals.push(publication, index, atMs),
      });
      peers.set(index, peer);
      seats.push({ index, node: peer.node, address: peer.address, place: peer.place });
    }
    return seats;
  }

  async function connect({ seats }: Parameters<GossipWorker['connect']>[0]): Promise<readonly Missing[]> {
    for (const { index, address } of seats) indexAtPort.set(Number(/\/tcp\/(\d+)/.exec(address)![1]), index);
    const dials: (() => Promise<void>)[] = [];
    for (const [index, peer] of peers) {
      for (const edge of graph.edgesOf(index)) {
        const other = seats[graph.neighbourAt(edge)]!;
        neighbours.get(index)!.add(other.node);
        const isOurs = hasBit(graph.outbound, graph.wordsPerPeer, graph.slotBits, edge);
        if (isOurs && !peer.canGossipWith(other.node)) dials.push(() => dialAndGreet(peer, other));
      }
    }
    await inParallel(dials, parallelDials);
    const missing = () => [...peers].flatMap(([index, peer]) => missingOf(index, peer, seats));
    if (await waitUntil(() => missing().length === 0, streamsMs)) return [];
    await Promise.all([...peers.values()].map((peer) => peer.askAgain()));
    await waitUntil(() => missing().length === 0, streamsMs);
    return missing();
  }

  function missingOf(from: number, peer: LivePeer, seats: readonly PeerSeat[]): readonly Missing[] {
    const others = [...graph.edgesOf(from)].map((edge) => graph.neighbourAt(edge));
    return others.filter((to) => !peer.canGossipWith(seats[to]!.node)).map((to) => ({ from, to }));
  }

  function drop({ seats, missing }: Parameters<GossipWorker['drop']>[0]): void {
    for (const { from, to } of missing) {
      peers.get(from)?.drop(seats[to]!.node);
      peers.get(to)?.drop(seats[from]!.node);
    }
  }

  const report = (): WorkerReport => {
    const counts: LiveCounts = { sends: 0, arrivals: 0, ihave: 0, iwant: 0 };
    for (const peer of peers.values()) {
      for (const key of Object.keys(counts) as (keyof LiveCounts)[]) counts[key] += peer.counts[key];
    }
    const { user, system } = process.cpuUsage(cpuAtStart);
    return {
      arrivals: Float64Array.from(arrivals),
      counts,
      lateness: lateness.counts,
      processorMs: (user + system) / 1000,
      meshDegrees: [...peers.values()].map((peer) => peer.meshDegree()),
    };
  };

  const served: GossipWorker = {
    start,
    connect,
    drop,
    report,
    subscribe: () => {
      for (const peer of peers.values()) peer.subscribe();
    },
    clear: () => {
      arrivals = [];
      lateness.counts.fill(0);
      for (const { counts } of peers.values()) {
        Object.assign(counts, { sends: 0, arrivals: 0, ihave: 0, iwant: 0 });
      }
      cpuAtStart = process.cpuUsage();
    },
    publish: ({ index, publication, bytes }) => peers.get(index)!.publish(publication, bytes),
    open: () => {
      isOpen = true;
    },
    lookup: ({ index, key, count }) => peers.get(index)!.lookup(key, count),
  };
  serveCalls(served, async () => {
    await Promise.all([...peers.values()].map((peer) => peer.stop()));
  });
}

async function inParallel(works: readonly (() => Promise<void>)[], count: number): Promise<void> {
  const left = [...works];
  const run = async () => {
    for (let work = left.shift(); work !== undefined; work = left.shift()) await work();
  };
  await Promise.all(Array.from({ length: count }, run));
}

/** Dials a peer and waits for its gossip stream, which limits concurrent handshakes on a busy machine. */
async function dialAndGreet(peer: LivePeer, other: PeerSeat): Promise<void> {
  const isConnected = await peer.dial(other.address).then(
    () => true,
    // A peer that was not reached is reported as missing and dialled again.
    () => false,
  );
  if (isConnected) await waitUntil(() => peer.canGossipWith(other.node), greetingMs);
}

async function waitUntil(isSo: () => boolean, limitMs: number): Promise<boolean> {
  const endMs = performance.now() + limitMs;
  while (!isSo() && performance.now() < endMs) await new Promise((resolve) => setTimeout(resolve, lookMs));
  return isSo();
}
