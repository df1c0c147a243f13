/**
 * A Kademlia network of lightweight peers that join, leave without notice, refresh their tables, and may be malicious.
 * It scales to a million peers, and backs the {@link Directory} port in `kademlia-directory.ts`.
 */
import type { RandomStream } from '../clock/random.ts';
import type { ConnectionModel } from '../network/connections.ts';
import type { LinkModel } from '../network/link-model.ts';
import { answering, type LookupInit, type LookupResult, type LookupWorld, runLookup } from './lookup.ts';
import { fillTables, RoutingTables } from './routing-tables.ts';

export interface KademliaComponents {
  readonly link: LinkModel;
  readonly random: RandomStream;
  /** Replaces `link`, and makes the hidden nodes clients. */
  readonly connections?: Pick<ConnectionModel, 'isHidden' | 'lookupTicks'> | undefined;
}

export interface KademliaInit {
  readonly peerCount: number;
  readonly bucketSize?: number;
  readonly lookup?: LookupInit;
}

/** The size of a lookup request, for the bandwidth model. */
const requestBytes = 100;
/** A real node connects to this many servers near its own id when it joins. */
const joinCount = 8;

export class KademliaNetwork implements LookupWorld {
  readonly tables: RoutingTables;
  readonly answering: Uint8Array;
  readonly attackers: number[] = [];
  readonly delayTicks: LookupWorld['delayTicks'];
  readonly isClient: Uint8Array | undefined;
  readonly #init: KademliaInit;
  readonly #random: RandomStream;
  /** The running peers, in no particular order. `#places` holds each peer's index in this list, or -1. */
  readonly #running: number[] = [];
  readonly #places: Int32Array;

  constructor({ link, random, connections }: KademliaComponents, init: KademliaInit) {
    this.#init = init;
    this.#random = random;
    this.tables = new RoutingTables(init);
    this.answering = new Uint8Array(init.peerCount).fill(answering.silent);
    this.#places = new Int32Array(init.peerCount).fill(-1);
    this.delayTicks = (from, to, isReply = false) =>
      connections?.lookupTicks(from, to, isReply) ?? link.delayTicks(from, to, requestBytes, 0);
    this.isClient = connections?.isHidden;
    const keys = random.split('keys');
    for (let peer = 0; peer < init.peerCount; peer++) this.tables.setKey(peer, keys.uint32(), keys.uint32());
  }

  get runningCount(): number {
    return this.#running.length;
  }

  isRunning(peer: number): boolean {
    return this.#places[peer] !== -1;
  }

  /** Starts `peers` with fully converged routing tables. */
  startConverged(peers: readonly number[]): void {
    for (const peer of peers) this.#start(peer);
    fillTables(this.tables, peers, this.#random);
  }

  /**
   * Starts a peer with one bootstrap contact. It then looks up its own id and refreshes its buckets (Kademlia, §2.3).
   */
  join(peer: number, bootstrap?: number): void {
    if (this.isRunning(peer)) return;
    const contact = bootstrap ?? this.#randomServer();
    // With connections, the table already holds the servers that the peer has dialed.
    if (this.isClient === undefined) this.tables.clear(peer);
    this.#start(peer);
    this.#meet(peer, contact);
  }

  #meet(peer: number, contact: number | undefined): void {
    if (contact === undefined || contact === peer) return;
    this.tables.add(peer, contact);
    if (this.isClient === undefined) this.lookup(peer, this.tables.high[peer]!, this.tables.low[peer]!);
    this.refresh(peer, joinCount);
  }

  /** Bootstraps a peer again from a random one if it has lost all contacts, for example in a partition. */
  rejoin(peer: number): void {
    if (this.isRunning(peer) && !this.tables.hasContact(peer)) this.#meet(peer, this.#randomServer());
  }

  #randomServer(): number | undefined {
    const { isClient } = this;
    if (isClient === undefined) return this.randomPeer();
    const servers = this.#running.filter((peer) => isClient[peer] === 0);
    return servers[this.#random.below(Math.max(1, servers.length))];
  }

  /** Stops a peer silently. Other peers notice through timeouts. */
  leave(peer: number): void {
    const place = this.#places[peer]!;
    if (place === -1) return;
    const last = this.#running.pop()!;
    if (last !== peer) {
      this.#running[place] = last;
      this.#places[last] = place;
    }
    this.#places[peer] = -1;
    this.answering[peer] = answering.silent;
  }

  /** Refreshes a peer's buckets by looking up a random key in each. */
  refresh(peer: number, count = this.tables.bucketSize): void {
    // A real node looks up only its own id.
    if (this.isClient !== undefined) {
      return void this.lookup(peer, this.tables.high[peer]!, this.tables.low[peer]!, { count });
    }
    const depth = Math.min(this.tables.bucketCount, Math.ceil(Math.log2(Math.max(2, this.runningCount))));
    for (let bucket = 0; bucket < depth; bucket++) {
      const { high, low } = this.#keyInBucket(peer, bucket);
      this.lookup(peer, high, low);
    }
  }

  /** Makes these peers eclipse attackers, which return only each other as contacts. */
  makeAttackers(peers: readonly number[]): void {
    for (const peer of peers) {
      if (!this.isRunning(peer)) continue;
      this.answering[peer] = answering.lying;
      this.attackers.push(peer);
    }
    this.attackers.sort((a, b) => this.tables.compare(a, b, 0, 0));
  }

  lookup(asker: number, high: number, low: number, init: LookupInit = {}): LookupResult {
    return runLookup(this, asker, high, low, { ...this.#init.lookup, ...init });
  }

  /** The `count` running peers closest to a key, found by exhaustive search. This is the ground truth for lookups. */
  trulyClosest(high: number, low: number, count: number): readonly number[] {
    const best: number[] = [];
    for (const peer of this.#running) {
      if (best.length === count && this.tables.compare(peer, best[count - 1]!, high, low) >= 0) continue;
      let place = best.length;
      while (place > 0 && this.tables.compare(peer, best[place - 1]!, high, low) < 0) place--;
      best.splice(place, 0, peer);
      if (best.length > count) best.pop();
    }
    return best;
  }

  randomPeer(): number | undefined {
    return this.#running.length === 0 ? undefined : this.#running[this.#random.below(this.#running.length)];
  }

  #start(peer: number): void {
    if (this.isRunning(peer)) return;
    this.#places[peer] = this.#running.length;
    this.#running.push(peer);
    this.answering[peer] = answering.honest;
  }

  /** A random key that shares exactly `bucket` leading bits with the peer's. */
  #keyInBucket(peer: number, bucket: number): { high: number; low: number } {
    const flip =
      bucket < 32 ? { high: 0x80000000 >>> bucket, low: 0 } : { high: 0, low: 0x80000000 >>> (bucket - 32) };
    const below =
      bucket < 32 ? { high: (flip.high - 1) >>> 0, low: 0xffffffff } : { high: 0, low: (flip.low - 1) >>> 0 };
    return {
      high: (this.tables.high[peer]! ^ flip.high ^ (this.#random.uint32() & below.high)) >>> 0,
      low: (this.tables.low[peer]! ^ flip.low ^ (this.#random.uint32() & below.low)) >>> 0,
    };
  }
}
