/**
 * What libp2p costs on top of the links: headers, handshakes, keep-alive traffic, relays for hidden nodes, and the limit on
 * connections. The sizes come from real nodes.
 */
import {
  CallPartners,
  chooseEvicted,
  planConnectionsMax,
} from '../../protocol/connections/connection-limit.ts';
import { connectRoundTrips } from '../../protocol/connections/travel-time.ts';
import type { RandomStream } from '../clock/random.ts';
import { ticksPerMs } from '../clock/ticks.ts';
import { type LinkModel, lost } from './link-model.ts';

export interface ConnectionSettings {
  /** The share of nodes behind NATs, which others reach only through a relay. Node 0 is never hidden. Default 0. */
  readonly hiddenShare?: number;
  /** The setting `connectionsMax` of every node. Default 300. */
  readonly max?: number;
  /**
   * As on real nodes, every connection makes two nodes neighbours, which greet each other, and outbound connections are
   * evicted too. Default false: only those of gossip do, which is faster.
   */
  readonly greetings?: boolean;
}

export interface ConnectionComponents {
  readonly link: LinkModel;
  readonly random: RandomStream;
  nowTick(): number;
  /** Looks up the DHT servers closest to a node, and returns them with the time that it took. */
  findRelays(from: number, to: number): { readonly closest: readonly number[]; readonly durationMs: number };
  /** Called for both ends of a connection, because a routing table holds only connected servers. */
  onChange(node: number, other: number, isOpen: boolean): void;
  /** With `greetings`: called for both ends after the handshake, and when such a connection closes. */
  onNeighbour?(node: number, other: number, isOpen: boolean): void;
  scheduleTick?(tick: number, run: () => void): void;
  /** Sorts nodes by their distance from `node` in the DHT. */
  byDistance(node: number): (a: number, b: number) => number;
}

/** The connection between two nodes. Both hold the same object. */
interface Connection {
  readonly caller: number;
  readonly relay: number | undefined;
  readonly readyTick: number;
  /** Gossip uses it, so it is never evicted. */
  isPinned: boolean;
  isGreeted?: boolean;
  /** When the caller's and the callee's stream for direct messages was last used. */
  readonly usedTicks: [number, number];
}

/** Ethernet, IP and TCP headers. A bare acknowledgement has only these. */
const segmentBytes = 66;
const segmentPayloadBytes = 1_448;
/** Noise, Yamux and the length of a frame. */
const frameBytes = 34;
/** What gossipsub adds to a publication: the author, sequence number, topic and signature. */
const publicationBytes = 180;
/** What each side sends to open a connection: the handshakes, identify, hello, and the first syncs. */
const handshakeBytes = 9_000;
const streamOpeningBytes = 200;
const laneIdleMs = 120_000;
const lookupBytes = { request: 100, reply: 1_200 };
/** A ping and its reply each 6 s on a connection, for each end. Above 32 connections, unused ones get a tenth. */
const pingBytesPerSecond = 27;
/** A hello each 5 s, with a list of up to 32 neighbours. */
const helloBytesPerSecond = { base: 330, perNeighbour: 26 };

export class ConnectionModel {
  /** Bytes and packets that each node has sent, including those that it has relayed. */
  readonly sentBytes: Float64Array;
  readonly sentCounts: Float64Array;
  readonly isHidden: Uint8Array;
  /** The connections that each node has opened. */
  readonly dialCounts: Uint32Array;
  readonly hasGreetings: boolean;
  evictedCount = 0;
  /** The links as gossip and direct messages use them. */
  readonly gossip: LinkModel;
  readonly direct: LinkModel;
  readonly #parts: ConnectionComponents;
  readonly #max: number | undefined;
  readonly #reservedCounts: Uint32Array;
  readonly #callPartners: (CallPartners<number> | undefined)[] = [];
  /** By node, the oldest first. */
  readonly #open: Map<number, Connection>[];
  #chargedTick: number;

  constructor(parts: ConnectionComponents, settings: ConnectionSettings, nodeCount: number) {
    this.#parts = parts;
    this.#max = settings.max;
    this.hasGreetings = settings.greetings === true;
    this.#reservedCounts = new Uint32Array(nodeCount);
    this.dialCounts = new Uint32Array(nodeCount);
    this.#chargedTick = parts.nowTick();
    this.sentBytes = new Float64Array(nodeCount);
    this.sentCounts = new Float64Array(nodeCount);
    this.#open = Array.from({ length: nodeCount }, () => new Map());
    this.isHidden = new Uint8Array(nodeCount);
    const others = parts.random.shuffle(Array.from({ length: nodeCount - 1 }, (_, at) => at + 1));
    for (const node of others.slice(0, Math.round(nodeCount * (settings.hiddenShare ?? 0)))) {
      this.isHidden[node] = 1;
    }
    this.gossip = { delayTicks: (from, to, bytes) => this.#sendGossip(from, to, bytes) };
    this.direct = { delayTicks: (from, to, bytes) => this.#sendDirect(from, to, bytes) };
  }

  countOf(node: number): number {
    return this.#open[node]!.size;
  }

  peersOf(node: number): number[] {
    return [...this.#open[node]!.keys()];
  }

  /** @see Transport.reserveConnections */
  reserve(node: number, count: number): void {
    if (this.hasGreetings) this.#reservedCounts[node] = count;
  }

  /** @see Transport.keepConnection */
  keep(node: number, other: number): void {
    if (!this.hasGreetings) return;
    this.#callPartners[node] ??= new CallPartners();
    this.#callPartners[node].add(other);
  }

  #maxOf(node: number): number {
    return planConnectionsMax(this.#max, this.#reservedCounts[node]!);
  }

  /** The round trip of each established connection of a node, in ms. */
  *roundTrips(node: number): Generator<[other: number, roundTripMs: number]> {
    for (const [other, { relay, readyTick }] of this.#open[node]!) {
      if (readyTick <= this.#parts.nowTick()) yield [other, this.#roundTripMs(node, other, relay)];
    }
  }

  /** Opens a connection for gossip. Two hidden nodes have heard of each other from a relay that both use. */
  pin(from: number, to: number): void {
    const isReversed = this.isHidden[to] === 1;
    const caller = isReversed ? to : from;
    const callee = isReversed ? from : to;
    const isRelayed = this.isHidden[callee] === 1;
    const relay = isRelayed ? (this.#open[from]!.get(to)?.relay ?? this.#chooseRelay(callee)) : undefined;
    if (relay !== undefined) for (const end of [caller, callee]) this.pin(end, relay);
    (this.#open[from]!.get(to) ?? this.#add(caller, callee, relay, 0)).isPinned = true;
  }

  /** Full relays evict their callers, so lasting circuits end up at those with room. */
  #chooseRelay(node: number): number {
    const relays = [...this.#open[node]!.keys()].filter((key) => this.isHidden[key] === 0);
    return relays.sort((a, b) => this.countOf(a) - this.countOf(b))[0] ?? 0;
  }

  /** Returns the delay of a DHT request or its reply in ticks, or {@link lost}. Each request opens a stream. */
  lookupTicks(from: number, to: number, isReply: boolean): number {
    const known = this.#open[from]!.get(to);
    const connection = known ?? (isReply ? undefined : this.#dial(from, to));
    if (connection === undefined) return lost;
    const ticks = this.#transmit(
      from,
      to,
      connection,
      streamOpeningBytes + lookupBytes[isReply ? 'reply' : 'request'],
    );
    if (isReply || ticks === lost) return ticks;
    return ticks + this.#waitTicks(connection) + this.#roundTripMs(from, to, connection.relay) * ticksPerMs;
  }

  /** Closes the connections of a node that has stopped. */
  closeAll(node: number): void {
    this.closeWhere(node, () => true);
    this.#reservedCounts[node] = 0;
  }

  closeWhere(node: number, isClosed: (other: number) => boolean): void {
    for (const other of this.#open[node]!.keys()) if (isClosed(other)) this.#close(node, other);
  }

  /** Adds the pings and hellos since the last call, at the present number of connections. Call it before reading. */
  chargeKeepAlive(): void {
    const seconds = (this.#parts.nowTick() - this.#chargedTick) / ticksPerMs / 1_000;
    this.#chargedTick = this.#parts.nowTick();
    for (const [node, open] of this.#open.entries()) {
      if (open.size === 0) continue;
      const pinnedCount = [...open.values()].filter(({ isPinned }) => isPinned).length;
      const pingedCount = open.size <= 32 ? open.size : pinnedCount + (open.size - pinnedCount) / 10;
      const listedCount = open.size <= 24 ? open.size - 1 : 32 / 12;
      const { base, perNeighbour } = helloBytesPerSecond;
      this.sentBytes[node]! +=
        seconds * (pingedCount * pingBytesPerSecond + base + listedCount * perNeighbour);
      this.sentCounts[node]! += seconds * (pingedCount / 6 + 2 / 5);
    }
  }

  #sendGossip(from: number, to: number, bytes: number): number {
    if (!this.#open[from]!.has(to)) this.pin(from, to);
    const isControl = bytes < publicationBytes;
    return this.#transmit(from, to, this.#open[from]!.get(to)!, bytes + (isControl ? 0 : publicationBytes));
  }

  #sendDirect(from: number, to: number, bytes: number): number {
    const connection = this.#open[from]!.get(to) ?? this.#dial(from, to);
    if (connection === undefined) return lost;
    const nowTick = this.#parts.nowTick();
    const side = connection.caller === from ? 0 : 1;
    const isOpening = nowTick - connection.usedTicks[side]! > laneIdleMs * ticksPerMs;
    const openingTicks = isOpening ? this.#roundTripMs(from, to, connection.relay) * ticksPerMs : 0;
    // A later message waits for the same opening.
    const startTick = Math.max(
      nowTick + this.#waitTicks(connection) + openingTicks,
      connection.usedTicks[side]!,
    );
    connection.usedTicks[side] = startTick;
    const ticks = this.#transmit(from, to, connection, bytes + (isOpening ? streamOpeningBytes : 0));
    return ticks === lost ? lost : Math.round(ticks + startTick - nowTick);
  }

  /** Whether a direct message could be sent now. If the nodes are not connected, it dials. */
  connect(from: number, to: number): boolean {
    return (this.#open[from]!.get(to) ?? this.#dial(from, to)) !== undefined;
  }

  /** A hidden node is reached through one of the servers closest to it, if it is still connected to one. */
  #dial(from: number, to: number): Connection | undefined {
    if (this.isHidden[to] === 0) return this.#add(from, to, undefined, 0);
    const { closest, durationMs } = this.#parts.findRelays(from, to);
    const relay = closest.find((peer) => this.#open[to]!.has(peer) && this.#open[from]!.has(peer));
    // The relay's two protocols take about two more round trips of the whole path.
    return relay === undefined
      ? undefined
      : this.#add(from, to, relay, durationMs + 2 * this.#roundTripMs(from, to, relay));
  }

  #add(caller: number, callee: number, relay: number | undefined, findingMs: number): Connection {
    const setupMs = findingMs + connectRoundTrips * this.#roundTripMs(caller, callee, relay);
    const readyTick = this.#parts.nowTick() + Math.round(setupMs * ticksPerMs);
    this.dialCounts[caller]! += 1;
    const connection: Connection = {
      caller,
      relay,
      readyTick,
      isPinned: false,
      usedTicks: [-Infinity, -Infinity],
    };
    for (const [node, other] of [
      [caller, callee],
      [callee, caller],
    ] as const) {
      if (this.#open[node]!.size >= this.#maxOf(node)) this.#evict(node);
      this.#open[node]!.set(other, connection);
      this.#parts.onChange(node, other, true);
      this.sentBytes[node]! += handshakeBytes;
      if (relay !== undefined) this.sentBytes[relay]! += handshakeBytes;
    }
    if (this.hasGreetings) this.#parts.scheduleTick?.(readyTick, () => this.#greet(connection, callee));
    return connection;
  }

  /** A connection that was evicted during its handshake gets no greeting, which would dial again and evict the next. */
  #greet(connection: Connection, callee: number): void {
    if (this.#open[callee]!.get(connection.caller) !== connection) return;
    connection.isGreeted = true;
    this.#parts.onNeighbour?.(connection.caller, callee, true);
    this.#parts.onNeighbour?.(callee, connection.caller, true);
  }

  /** As `peers/connection-watch.ts`: the oldest caller goes, but not one of those that look for a relay here. */
  #evict(node: number): void {
    const callers = [...this.#open[node]!]
      .filter(([, connection]) => connection.caller !== node && !connection.isPinned)
      .map(([other]) => other);
    const nearest = new Set(callers.toSorted(this.#parts.byDistance(node)).slice(0, this.#maxOf(node) / 4));
    const answered = [...(this.hasGreetings ? this.#open[node]! : [])]
      .filter(
        ([, connection]) =>
          !connection.isPinned &&
          Math.max(connection.readyTick, ...connection.usedTicks) < this.#parts.nowTick(),
      )
      .map(([other]) => other);
    const least = chooseEvicted(
      callers,
      answered,
      (peer) => !nearest.has(peer) && !this.#callPartners[node]?.has(peer),
    );
    if (least === undefined) return;
    this.evictedCount += 1;
    this.#close(node, least);
  }

  /** Also closes the connections that were relayed over it. */
  #close(a: number, b: number): void {
    for (const [end, relay] of [
      [a, b],
      [b, a],
    ] as const) {
      if (this.#open[end]!.get(relay)?.isGreeted) this.#parts.onNeighbour?.(end, relay, false);
      this.#open[end]!.delete(relay);
      this.#parts.onChange(end, relay, false);
      for (const [other, connection] of this.#open[end]!) {
        if (connection.relay === relay) this.#close(end, other);
      }
    }
  }

  #transmit(from: number, to: number, { relay }: Connection, bytes: number): number {
    if (relay === undefined) return this.#hop(from, to, bytes + frameBytes);
    const ticks = [
      this.#hop(from, relay, bytes + 2 * frameBytes),
      this.#hop(relay, to, bytes + 2 * frameBytes),
    ];
    return ticks.includes(lost) ? lost : ticks[0]! + ticks[1]!;
  }

  #hop(from: number, to: number, bytes: number): number {
    const segmentCount = Math.ceil(bytes / segmentPayloadBytes);
    const wireBytes = bytes + segmentCount * segmentBytes;
    this.sentBytes[from]! += wireBytes;
    this.sentCounts[from]! += 1;
    // TCP acknowledges every second segment, and a reply often carries the acknowledgement.
    this.sentBytes[to]! += (segmentCount * segmentBytes) / 2;
    return this.#parts.link.delayTicks(from, to, wireBytes, this.#parts.nowTick());
  }

  #waitTicks({ readyTick }: Connection): number {
    return Math.max(0, readyTick - this.#parts.nowTick());
  }

  #roundTripMs(a: number, b: number, relay: number | undefined): number {
    const oneWayMs = (from: number, to: number) => this.#parts.link.baseMs?.(from, to) ?? 0;
    return 2 * (relay === undefined ? oneWayMs(a, b) : oneWayMs(a, relay) + oneWayMs(relay, b));
  }
}
