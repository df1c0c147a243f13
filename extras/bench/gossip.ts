/**
 * `bench gossip`: verified envelopes per second across 50 libp2p nodes in one process (memory transport, Noise,
 * gossipsub with StrictSign). It compares the gossip service, which batches all envelopes of one event loop turn, with
 * one publication per envelope. In both cases every receiver verifies every signature.
 *
 * Each publisher keeps 16 envelopes in flight; an envelope is in flight until all other nodes have verified it. To
 * finish within minutes on two cores, a fifth of the nodes publishes at a time. All nodes relay and verify, and the CPU
 * is saturated in both cases.
 */

import { medianOf } from '../../analysis/statistics.ts';
import { createEd25519Keys } from '../../node/adapters/ed25519-keys.ts';
import { createLibp2pTransport } from '../../node/adapters/libp2p-transport.ts';
import type { Libp2pTransport } from '../../node/adapters/libp2p-transport-types.ts';
import { createSecureRng } from '../../node/adapters/secure-rng.ts';
import { createSystemClock, type SystemClock } from '../../node/adapters/system-clock.ts';
import type { PeerCore } from '../../node/runtime/core/index.ts';
import {
  EnvelopeService,
  encodeBatch,
  readPacket,
  type SealedEnvelope,
  type Signer,
  Turn,
} from '../../node/runtime/core/index.ts';
import { GossipService } from '../../node/runtime/delivery/index.ts';
import { limits } from '../../protocol/limits.ts';
import type { TransportEvent } from '../../protocol/ports.ts';
import { type Attachment, attachmentScopes, recordDomains } from '../../protocol/records.ts';
import { signObject } from '../../protocol/signing/signing.ts';
import { createMapStore } from './map-store.ts';
import { atLeast, atMost, type BenchReport, describeMachine, spread } from './report.ts';

export interface GossipBenchOptions {
  /** @default 50 */
  readonly nodeCount?: number;
  /** Nodes that publish at a time. @default 10 */
  readonly publisherCount?: number;
  /** Envelopes in flight per publisher. @default 16 */
  readonly outstanding?: number;
  /** Envelopes of one publisher in one half of a pair, batched and single. @default 64 and 16 */
  readonly envelopesPerPublisher?: { readonly batched: number; readonly single: number };
  /** @default 5 */
  readonly pairCount?: number;
  /** Envelopes of each side at light load. @default 40 */
  readonly lightCount?: number;
}

type Side = 'batched' | 'single';

interface BenchNode {
  readonly transport: Libp2pTransport;
  publish(message: SealedEnvelope, side: Side): void;
  seal(): SealedEnvelope;
}

const meshId = '0'.repeat(32);
const topic = `/amp/1/${meshId}/commons`;
const neighbourCount = 8;
const envelopeBytes = 1_024;
const ratioGoal = 5;
const lightGoal = 1.1;

export async function runGossipBench(options: GossipBenchOptions = {}): Promise<BenchReport> {
  const { nodeCount = 50, publisherCount = 10, outstanding = 16, pairCount = 5, lightCount = 40 } = options;
  const { batched, single } = options.envelopesPerPublisher ?? { batched: 64, single: 16 };
  const clock = createSystemClock();
  const arrivals = createArrivals(nodeCount - 1);
  const largest = { bytes: 0 };
  const nodes: BenchNode[] = [];
  try {
    for (let at = 0; at < nodeCount; at += 1) nodes.push(await startNode(at, clock, arrivals.count, largest));
    await connectAll(nodes);
    const wave = (side: Side, perPublisher: number, turn: number) =>
      runWave({ nodes, arrivals, side, perPublisher, outstanding, publisherCount, turn });
    // Meshes are grafted and code is compiled before anything is measured.
    await wave('batched', outstanding, 0);
    await wave('single', 1, 0);
    const rates = { batched: [] as number[], single: [] as number[] };
    const waits = { batched: [] as number[], single: [] as number[] };
    for (let pair = 0; pair < pairCount; pair += 1) {
      for (const side of pair % 2 === 0
        ? (['batched', 'single'] as const)
        : (['single', 'batched'] as const)) {
        const done = await wave(side, side === 'batched' ? batched : single, pair + 1);
        rates[side].push(done.perSecond);
        waits[side].push(...done.waitsMs);
      }
    }
    const light = await runLight(nodes, arrivals, lightCount);
    return toReport({
      options: { nodeCount, publisherCount, outstanding },
      rates,
      waits,
      light,
      arrivals,
      largest,
    });
  } finally {
    await Promise.all(nodes.map((node) => node.transport.stop()));
    clock.stop();
  }
}

/** Counts verifications per envelope, and calls its callback once all receivers have verified it. */
function createArrivals(receiverCount: number) {
  const waiting = new Map<string, { count: number; done: () => void }>();
  const totals = { sent: 0, complete: 0, twice: 0 };
  const seen = new Set<string>();
  return {
    totals,
    expect(id: string, done: () => void): void {
      totals.sent += 1;
      waiting.set(id, { count: 0, done });
    },
    count(receiver: number, id: string): void {
      const key = `${receiver} ${id}`;
      if (seen.has(key)) {
        totals.twice += 1;
        return;
      }
      seen.add(key);
      const entry = waiting.get(id);
      if (entry === undefined || ++entry.count < receiverCount) return;
      waiting.delete(id);
      totals.complete += 1;
      entry.done();
    },
  };
}

type Arrivals = ReturnType<typeof createArrivals>;

async function startNode(
  at: number,
  clock: SystemClock,
  arrived: (receiver: number, id: string) => void,
  largest: { bytes: number },
): Promise<BenchNode> {
  const store = createMapStore();
  const rng = createSecureRng();
  const keys = createEd25519Keys({ store, rng });
  const self = keys.create();
  const agent = keys.create();
  const transport = await createLibp2pTransport(
    { store, clock, rng },
    {
      seed: keys.exportSeed(self),
      meshId,
      topics: [topic],
      connectionsWanted: neighbourCount,
      listen: [`/memory/bench-${process.pid}-${at}`],
    },
  );
  const service = new EnvelopeService({ clock, rng, keys, mesh: meshId }, { authorize: () => undefined });
  const turn = new Turn(
    { clock, store },
    {
      onStoreFailed(error) {
        throw error;
      },
    },
  );
  const attachment = attach(keys, { agent, node: transport.self, atMs: clock.nowMs() });
  const known = new Map<string, Attachment>([[agent, attachment]]);
  const gossip = new GossipService({
    core: { self: transport.self, transport, turn, countIgnored: () => undefined } as unknown as PeerCore,
    presence: {
      attachments: {
        textsOf: () => [JSON.stringify(attachment)],
        admitAll(attachments) {
          for (const one of attachments) known.set(one.agent, one);
          return true;
        },
      },
      envelopes: service,
      registry: { locate: (did) => known.get(did) },
    },
    listener: { listNodes: () => [], onEnvelope: ({ envelope }) => arrived(at, envelope.id) },
  });
  const signer: Signer = { agent, name: undefined, key: agent };
  const content = contentFor(service.seal({ type: 'proposal', content: '' }, signer));

  function onTransportEvent(event: TransportEvent): void {
    if (event.type !== 'published') return;
    largest.bytes = Math.max(largest.bytes, event.bytes.length);
    const packet = readPacket(event.bytes);
    if (!packet.ok || packet.value.packet !== 'batch') return event.verdict('reject');
    event.verdict(gossip.admitBatch(event.origin, packet.value));
  }

  transport.subscribe(topic);
  transport.start(onTransportEvent);
  await transport.listening();
  return {
    transport,
    seal: () => service.seal({ type: 'proposal', content }, signer),
    publish(message, side) {
      if (side === 'batched') gossip.publish(topic, message);
      else
        transport.publish(topic, encodeBatch(transport.self, [message.text], [JSON.stringify(attachment)]));
    },
  };
}

function attach(
  keys: ReturnType<typeof createEd25519Keys>,
  { agent, node, atMs }: { readonly agent: Signer['agent']; readonly node: string; readonly atMs: number },
): Attachment {
  return signObject(keys, agent, recordDomains.attachment, {
    record: 'attachment' as const,
    mesh: meshId,
    agent,
    node,
    epoch: '0'.repeat(32),
    sessionKey: agent,
    scopes: [...attachmentScopes],
    seq: atMs,
    name: 'bench',
    at: atMs,
    expiresAt: atMs + limits.attachmentLifetimeMs,
  });
}

/** Padding that makes the signed envelope exactly 1 KiB. */
function contentFor(empty: SealedEnvelope): string {
  return 'x'.repeat(envelopeBytes - empty.text.length);
}

/** A ring, and for each node chords to nodes ever further on: connected, and of small diameter. */
async function connectAll(nodes: readonly BenchNode[]): Promise<void> {
  const neighbours = nodes.map(() => new Set<number>());
  for (const [at, node] of nodes.entries()) {
    for (let step = 1; step < nodes.length && neighbours[at]!.size < neighbourCount; step = step * 2 + 1) {
      const to = (at + step) % nodes.length;
      if (to === at || neighbours[at]!.has(to)) continue;
      neighbours[at]!.add(to);
      neighbours[to]!.add(at);
      await node.transport.dial(nodes[to]!.transport.addresses()[0]!);
    }
  }
  // Wait two gossipsub heartbeats, so that subscriptions have spread and the mesh is grafted.
  await new Promise((resolve) => setTimeout(resolve, 2_500));
}

interface Wave {
  readonly nodes: readonly BenchNode[];
  readonly arrivals: Arrivals;
  readonly side: Side;
  readonly perPublisher: number;
  readonly outstanding: number;
  readonly publisherCount: number;
  readonly turn: number;
}

/** Each publisher keeps `outstanding` envelopes in flight until it has sent all of them. */
async function runWave(
  wave: Wave,
): Promise<{ readonly perSecond: number; readonly waitsMs: readonly number[] }> {
  const { nodes, arrivals, side, perPublisher, outstanding, publisherCount, turn } = wave;
  const waitsMs: number[] = [];
  const startedAtMs = performance.now();
  const publishAll = (node: BenchNode) =>
    new Promise<void>((resolve) => {
      let sentCount = 0;
      let doneCount = 0;
      const next = (): void => {
        if (sentCount === perPublisher) return;
        sentCount += 1;
        const message = node.seal();
        const sentAtMs = performance.now();
        arrivals.expect(message.envelope.id, () => {
          waitsMs.push(performance.now() - sentAtMs);
          doneCount += 1;
          if (doneCount === perPublisher) resolve();
          else next();
        });
        node.publish(message, side);
      };
      for (let at = 0; at < outstanding; at += 1) next();
    });
  const publishers = Array.from(
    { length: Math.min(publisherCount, nodes.length) },
    (_, at) =>
      nodes[(turn * publisherCount + at * Math.floor(nodes.length / publisherCount)) % nodes.length]!,
  );
  await Promise.all([...new Set(publishers)].map(publishAll));
  const seconds = (performance.now() - startedAtMs) / 1_000;
  return { perSecond: waitsMs.length / seconds, waitsMs };
}

/** Pause between envelopes, so that leftover traffic of one does not delay the next in the shared process. */
const lightPauseMs = 100;

/** Measures latency on an idle mesh: the milliseconds until all nodes have an envelope, alternating both modes. */
async function runLight(
  nodes: readonly BenchNode[],
  arrivals: Arrivals,
  count: number,
): Promise<Record<Side, readonly number[]>> {
  const light = { batched: [] as number[], single: [] as number[] };
  for (let at = 0; at < count * 2; at += 1) {
    // Neither side always has the other's warm connections.
    const side: Side = (at + (at >> 1)) % 2 === 0 ? 'batched' : 'single';
    const node = nodes[(at >> 1) % nodes.length]!;
    await new Promise((resolve) => setTimeout(resolve, lightPauseMs));
    const message = node.seal();
    const sentAtMs = performance.now();
    await new Promise<void>((resolve) => {
      arrivals.expect(message.envelope.id, resolve);
      node.publish(message, side);
    });
    light[side].push(performance.now() - sentAtMs);
  }
  return light;
}

interface Measured {
  readonly options: {
    readonly nodeCount: number;
    readonly publisherCount: number;
    readonly outstanding: number;
  };
  readonly rates: Record<Side, readonly number[]>;
  readonly waits: Record<Side, readonly number[]>;
  readonly light: Record<Side, readonly number[]>;
  readonly arrivals: Arrivals;
  readonly largest: { readonly bytes: number };
}

function toReport({ options, rates, waits, light, arrivals, largest }: Measured): BenchReport {
  const ratios = rates.batched.map((rate, at) => rate / rates.single[at]!);
  const ratio = medianOf(ratios);
  const lightRatio = medianOf(light.batched) / medianOf(light.single);
  const { totals } = arrivals;
  return {
    bench: 'gossip',
    machine: describeMachine(),
    figures: {
      ...options,
      pairs: ratios.length,
      'batched.perSecond': medianOf(rates.batched),
      'batched.spread': spread(rates.batched),
      'single.perSecond': medianOf(rates.single),
      'single.spread': spread(rates.single),
      ratio,
      ratioSpread: spread(ratios),
      'batched.saturatedP50Ms': medianOf(waits.batched),
      'single.saturatedP50Ms': medianOf(waits.single),
      'batched.lightP50Ms': medianOf(light.batched),
      'single.lightP50Ms': medianOf(light.single),
      lightRatio,
      largestBatchBytes: largest.bytes,
      envelopes: totals.sent,
      verifiedTwice: totals.twice,
    },
    goals: [
      atLeast('envelopes a second, times those of one publication each', ratio, ratioGoal),
      atLeast('share of envelopes that every node verified', totals.complete / totals.sent, 1),
      atMost('largest batch, bytes', largest.bytes, limits.batchBytesMax),
      atMost('light load: p50, times that of one publication each', lightRatio, lightGoal),
    ],
  };
}
