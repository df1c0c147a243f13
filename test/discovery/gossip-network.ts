/** A virtual network of gossip indexes: latency, loss, death, late joiners. Messages are encoded and opened. */

import { ownKeyOnly } from '../../discovery/capability-record.ts';
import { GossipIndex } from '../../discovery/gossip/gossip-index.ts';
import type { GossipIndexEffect, GossipIndexInput } from '../../discovery/gossip/gossip-index-io.ts';
import type { HeldRecord } from '../../discovery/gossip/known-nodes.ts';
import {
  openBeacons,
  openEntries,
  readIndexMessage,
  writeIndexMessage,
} from '../../discovery/index-messages.ts';
import { sealBeacon } from '../../discovery/presence.ts';
import type { SearchAnswer } from '../../discovery/query.ts';
import type { NodeId } from '../../protocol/brand.ts';
import { SimKernel } from '../../sim/clock/kernel.ts';
import { createStandInKeys, createWordVectors, fakeMesh, fakeNowMs, standInDid } from './fakes.ts';

export interface NetworkNode {
  readonly id: NodeId;
  readonly index: GossipIndex;
  /** What cancels each timer, by its name. */
  readonly timers: Map<string, () => void>;
  readonly disk: Map<string, string | Uint8Array>;
  readonly peers: Set<NodeId>;
  isAlive: boolean;
}

export interface GossipNetworkInit {
  readonly latencyMs?: number;
  /** Whether a gossiped message is lost on its way to `to`. */
  isLost?(to: NodeId): boolean;
  mayNodeSee?(node: NodeId, record: HeldRecord): boolean;
}

export class GossipNetwork {
  readonly keys = createStandInKeys();
  readonly vectors = createWordVectors();
  readonly nodes = new Map<NodeId, NetworkNode>();
  /** How far the clocks of all nodes are off. */
  skewMs = 0;
  readonly sent = { directCount: 0, directBytes: 0, beaconCount: 0 };
  readonly #init: GossipNetworkInit;
  readonly #kernel = new SimKernel({ startMs: fakeNowMs });

  constructor(init: GossipNetworkInit = {}) {
    this.#init = init;
  }

  add(number: number, peers: readonly NetworkNode[], fields: { antiEntropyMs?: number } = {}): NetworkNode {
    const id = standInDid(number, 'node') as NodeId;
    const { mayNodeSee } = this.#init;
    const index = new GossipIndex(
      { hash: this.keys.hash, vectors: this.vectors, ...(mayNodeSee === undefined ? {} : { mayNodeSee }) },
      { self: id, mesh: fakeMesh, ...fields },
    );
    const node = { id, index, timers: new Map(), disk: new Map(), peers: new Set<NodeId>(), isAlive: true };
    this.nodes.set(id, node);
    this.feed(node, { type: 'start', atMs: this.nowMs });
    for (const peer of peers) this.connect(node, peer);
    return node;
  }

  connect(a: NetworkNode, b: NetworkNode): void {
    a.peers.add(b.id);
    b.peers.add(a.id);
    this.feed(a, { type: 'peer-up', atMs: this.nowMs, node: b.id });
    this.feed(b, { type: 'peer-up', atMs: this.nowMs, node: a.id });
  }

  /** Power cut: no goodbye. */
  kill(node: NetworkNode): void {
    node.isAlive = false;
    for (const peer of node.peers) {
      this.feed(this.nodes.get(peer)!, { type: 'peer-down', atMs: this.nowMs, node: node.id });
    }
  }

  feed(node: NetworkNode, input: GossipIndexInput): readonly GossipIndexEffect[] {
    if (!node.isAlive) return [];
    const effects = node.index.step(input);
    for (const effect of effects) this.#perform(node, effect);
    return effects;
  }

  search(node: NetworkNode, text: string, viewer = {}): SearchAnswer {
    return node.index.search({ query: { text, limit: 1_000 }, nowMs: this.nowMs, viewer });
  }

  run(durationMs: number): void {
    this.#kernel.runFor(durationMs);
  }

  get nowMs(): number {
    return this.#kernel.nowMs() + this.skewMs;
  }

  #later(run: () => void): void {
    this.#kernel.schedule(this.#kernel.nowMs() + (this.#init.latencyMs ?? 40), run);
  }

  #perform(node: NetworkNode, effect: GossipIndexEffect): void {
    switch (effect.type) {
      case 'set-timer':
        node.timers.get(effect.timer)?.();
        node.timers.set(
          effect.timer,
          this.#kernel.schedule(effect.dueAtMs - this.skewMs, () =>
            this.feed(node, { type: 'timer-fired', atMs: this.nowMs, timer: effect.timer }),
          ),
        );
        return;
      case 'persist':
        if (effect.value === null) node.disk.delete(`${effect.bucket}/${effect.key}`);
        else node.disk.set(`${effect.bucket}/${effect.key}`, effect.value);
        return;
      case 'sign-beacon': {
        const beacon = sealBeacon(effect.draft, this.keys);
        this.feed(node, { type: 'presence-received', atMs: this.nowMs, beacon });
        return;
      }
      case 'publish-beacon':
        this.sent.beaconCount += 1;
        this.#gossip(node, (to) =>
          this.feed(to, { type: 'presence-received', atMs: this.nowMs, beacon: effect.beacon }),
        );
        return;
      case 'publish-record':
        this.#gossip(node, (to) =>
          this.feed(to, { type: 'record-received', atMs: this.nowMs, entry: effect.entry }),
        );
        return;
      case 'send-index-message': {
        const bytes = writeIndexMessage(effect.message);
        this.sent.directCount += 1;
        this.sent.directBytes += bytes.length;
        const to = this.nodes.get(effect.to)!;
        this.#later(() => this.#receive(to, node.id, bytes));
        return;
      }
      default:
        return;
    }
  }

  #gossip(from: NetworkNode, deliver: (to: NetworkNode) => void): void {
    for (const to of this.nodes.values()) {
      if (to !== from && to.isAlive && this.#init.isLost?.(to.id) !== true) this.#later(() => deliver(to));
    }
  }

  #receive(to: NetworkNode, from: NodeId, bytes: Uint8Array): void {
    const read = readIndexMessage(bytes);
    if (!read.ok) throw new Error(`an honest node wrote ${read.refusal.message} at ${read.refusal.path}`);
    const message = read.value;
    const context = { mesh: fakeMesh, nowMs: this.nowMs, keys: this.keys, checkAuthority: ownKeyOnly };
    const atMs = this.nowMs;
    if (message.kind === 'sync') this.feed(to, { type: 'sync-received', atMs, from, message });
    if (message.kind === 'pull') this.feed(to, { type: 'pull-received', atMs, from, message });
    if (message.kind === 'beacons') {
      const beacons = openBeacons(message.beacons, context).opened;
      this.feed(to, { type: 'beacons-received', atMs, from, beacons, isLast: message.isLast });
    }
    if (message.kind === 'records') {
      const entries = openEntries(message.records, context).opened;
      this.feed(to, { type: 'records-received', atMs, from, entries, isLast: message.isLast });
    }
  }
}
