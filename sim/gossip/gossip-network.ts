/**
 * Gossipsub v1.1 for all peers of a simulation, in typed arrays: mesh maintenance by heartbeats, GRAFT and PRUNE with
 * backoff, IHAVE and IWANT over a sliding window, flood publishing, fanout, a seen cache and IDONTWANT.
 *
 * The same model serves a million gossip-only peers and, through {@link GossipInit.arrive}, full peers that validate.
 * An event is two integers: the receiver's edge, and a 4-bit kind with 28 bits of content.
 * @see Vyzovitis et al. 2020; libp2p specification, gossipsub v1.0, v1.1 and v1.2
 */

import type { GossipVerdict } from '../../protocol/ports.ts';
import type { RandomStream } from '../clock/random.ts';
import type { EventScheduler } from '../clock/scheduler.ts';
import { ticksPerMs } from '../clock/ticks.ts';
import { lowestBit, type PeerGraph } from '../network/peer-graph.ts';
import { GossipCounters } from './counters.ts';
import { controlBytes, type GossipComponents, GossipWire, gossipKinds } from './gossip-wire.ts';
import { MeshMaintenance, type MeshMaintenanceInit } from './mesh-maintenance.ts';
import { MessageCache, type MessageGroup, messagesPerGroup, wordsPerPeer } from './message-cache.ts';
import type { PeerScores } from './peer-scores.ts';
import { checkGossipSettings, type SimGossipSettings } from './settings.ts';
import { TopicMesh } from './topic-mesh.ts';

const lazyNeighboursMin = 24;
const contentMask = 0x0fffffff;
/** Approximate size of one message id in a control packet. */
const messageIdBytes = 40;
/** How long a closed connection's slot stays unused. This is longer than any packet can be in flight. */
const releaseAfterMs = 30_000;

export interface GossipInit extends MeshMaintenanceInit {
  readonly topicCount: number;
  /**
   * Called when a peer first receives a message. It must lead to a call of {@link GossipNetwork.resolve}, now or later.
   * If omitted, every message is accepted immediately.
   */
  readonly arrive?: (peer: number, message: number, edge: number) => void;
  /** Whether a topic's messages are never forwarded, and only advertised. */
  readonly isLazy?: (topic: number) => boolean;
  /** Called when a peer other than the publisher accepts a message, with the edge on which it arrived. */
  readonly delivered?: (peer: number, message: number, edge: number) => void;
}

export class GossipNetwork {
  readonly counters = new GossipCounters();
  readonly cache: MessageCache;
  readonly topics: TopicMesh[] = [];
  /** 1 for each peer that is running, otherwise 0. */
  readonly isAlive: Uint8Array;

  readonly #scheduler: EventScheduler;
  readonly #graph: PeerGraph;
  readonly #random: RandomStream;
  readonly #scores: PeerScores | undefined;
  readonly #settings: SimGossipSettings;
  readonly #init: GossipInit;
  readonly #isJsLibp2p: boolean;
  readonly #heartbeatTicks: number;
  readonly #validationTicks: number;
  /** Restart count per peer, used to discard heartbeats scheduled before a restart. */
  readonly #lives: Uint16Array;
  readonly #wire: GossipWire;
  readonly #meshes: MeshMaintenance;
  readonly #list: Int32Array;
  #retireTick = 0;

  constructor(components: GossipComponents, init: GossipInit) {
    checkGossipSettings(init.settings);
    this.#scheduler = components.scheduler;
    this.#graph = components.graph;
    this.#random = components.random;
    this.#scores = components.scores;
    this.#settings = init.settings;
    this.#init = init;
    this.#isJsLibp2p = init.settings.implementation === 'js-libp2p';
    this.#heartbeatTicks = init.settings.heartbeatMs * ticksPerMs;
    this.#validationTicks = Math.round(init.settings.validationMs * ticksPerMs);
    const { peerCount, slotsPerPeer } = components.graph;
    this.topics = Array.from(
      { length: init.topicCount },
      (_, index) => new TopicMesh(index, components.graph),
    );
    for (let i = 0; i < init.topicCount; i++) this.addTopic();
    this.isAlive = new Uint8Array(peerCount).fill(1);
    this.#lives = new Uint16Array(peerCount);
    this.#list = new Int32Array(slotsPerPeer);
    this.#wire = new GossipWire(components, this.isAlive, this.counters);
    this.#meshes = new MeshMaintenance(components, this.#wire, init);
    this.cache = new MessageCache({
      peerCount,
      historyHeartbeats: init.settings.historyHeartbeats,
      heartbeatTicks: this.#heartbeatTicks,
      seenTtlTicks: init.settings.seenTtlMs * ticksPerMs,
    });
  }

  /** Starts every peer's heartbeat, each at a random offset within one interval. */
  start(): void {
    for (let peer = 0; peer < this.#graph.peerCount; peer++) this.#startHeartbeat(peer);
  }

  /** Handle an event of one of the {@link gossipKinds}; `false` for any other kind. */
  handle(a: number, b: number): boolean {
    const content = b & contentMask;
    switch (b >>> 28) {
      case gossipKinds.message:
        this.#onMessage(a, content);
        return true;
      case gossipKinds.ihave:
        this.#onIHave(a, content);
        return true;
      case gossipKinds.iwant:
        this.#onIWant(a, content);
        return true;
      case gossipKinds.graft:
        this.#meshes.onGraft(a, this.topics[content]!);
        return true;
      case gossipKinds.prune:
        this.#meshes.onPrune(a, this.topics[content & 0xffff]!, content);
        return true;
      case gossipKinds.heartbeat:
        if (content === this.#lives[a]) this.#onHeartbeat(a);
        return true;
      case gossipKinds.dontWant:
        this.#onDontWant(a, content);
        return true;
      case gossipKinds.subscription:
        this.#meshes.onSubscription(a, this.topics[content]!);
        return true;
      case gossipKinds.release:
        this.#graph.release(a);
        return true;
      case gossipKinds.validated:
        if (this.#wire.isOpen(a)) {
          this.#accept(a >> this.#graph.slotBits, content, this.cache.groupOf(content), a);
        }
        return true;
      default:
        return false;
    }
  }

  /** Adds a topic and returns its index. */
  addTopic(): number {
    return this.topics.push(new TopicMesh(this.topics.length, this.#graph)) - 1;
  }

  /** Subscribe a peer and graft its first mesh from the neighbours it knows (JOIN). */
  subscribe(peer: number, topicIndex: number): void {
    const topic = this.topics[topicIndex]!;
    if (topic.isSubscribed[peer] === 1) return;
    if (this.#isJsLibp2p) this.#meshes.tellSubscription(peer, topic);
    else topic.subscribe(peer);
    this.#meshes.graftMore(peer, topic, this.#settings.degree, false);
  }

  /** Leave a topic: the mesh is pruned with the short backoff (LEAVE). */
  unsubscribe(peer: number, topicIndex: number): void {
    const topic = this.topics[topicIndex]!;
    if (topic.isSubscribed[peer] === 0) return;
    const count = topic.listMesh(peer, this.#list);
    for (let i = 0; i < count; i++) {
      this.#meshes.prune(peer, this.#list[i]!, topic, this.#settings.unsubscribeBackoffMs);
    }
    topic.unsubscribe(peer);
  }

  /**
   * Publishes a message of `bytes` bytes and returns its number.
   * @throws AmpError AMP-1901 when too many messages are cached at once.
   */
  publish(peer: number, topicIndex: number, bytes: number): number {
    const now = this.#scheduler.nowTick;
    const topic = this.topics[topicIndex]!;
    const message = this.cache.add(topicIndex, peer, bytes, now);
    const group = this.cache.groupOf(message);
    this.counters.published++;
    this.cache.take(group, peer, 1 << (message % messagesPerGroup), now);
    const count = this.#listPublishEdges(peer, topic);
    for (let i = 0; i < count; i++) this.#sendMessage(peer, this.#list[i]!, message, bytes);
    return message;
  }

  /**
   * Applies the validator's verdict on a message. An accepted message is delivered and forwarded, any other is dropped.
   */
  resolve(peer: number, message: number, edge: number, verdict: GossipVerdict): void {
    const group = this.cache.groupOf(message);
    if (verdict === 'accept') this.#accept(peer, message, group, edge);
    else if (verdict === 'ignore') this.counters.ignored++;
    else {
      this.counters.rejected++;
      this.#scores?.noteInvalid(edge);
    }
  }

  /** Stop a peer: its connections close and its caches are lost. */
  stopPeer(peer: number): void {
    if (this.isAlive[peer] === 0) return;
    this.isAlive[peer] = 0;
    this.#lives[peer] = this.#lives[peer]! + 1;
    for (const edge of this.#graph.edgesOf(peer)) this.disconnect(edge);
    this.cache.wipe(peer);
  }

  /** Restarts a stopped peer. It has no connections and keeps its subscriptions. */
  startPeer(peer: number): void {
    if (this.isAlive[peer] === 1) return;
    this.isAlive[peer] = 1;
    this.#startHeartbeat(peer);
  }

  /** Connects two running peers. Returns false if the graph rejects the connection. */
  connect(dialler: number, listener: number): boolean {
    if (this.isAlive[dialler] === 0 || this.isAlive[listener] === 0) return false;
    if (!this.#graph.connect(dialler, listener)) return false;
    const edge = this.#graph.findEdge(dialler, listener);
    for (const topic of this.topics) this.#meshes.meet(edge, topic);
    return true;
  }

  disconnect(edge: number): void {
    const reverse = this.#graph.reverse[edge]!;
    for (const topic of this.topics) topic.dropConnection(edge);
    this.#scores?.forget(edge, reverse);
    this.#graph.disconnect(edge);
    const releaseTick = this.#scheduler.nowTick + releaseAfterMs * ticksPerMs;
    this.#scheduler.schedule(releaseTick, edge, gossipKinds.release << 28);
    this.#scheduler.schedule(releaseTick, reverse, gossipKinds.release << 28);
  }

  /** Whether `other` is in the mesh of `peer` for a topic. */
  isInMesh(peer: number, other: number, topicIndex: number): boolean {
    const edge = this.#graph.findEdge(peer, other);
    return edge !== -1 && this.topics[topicIndex]!.has(edge);
  }

  get bytes(): number {
    return this.cache.bytes + this.topics.reduce((sum, topic) => sum + topic.bytes, this.isAlive.byteLength);
  }

  // --- messages ---

  #onMessage(edge: number, message: number): void {
    const peer = edge >> this.#graph.slotBits;
    if (this.isAlive[peer] === 0 || this.#graph.reverse[edge] === -1) return;
    const group = this.cache.groups[message >> 4]!;
    const bit = 1 << (message & 15);
    const at = peer * wordsPerPeer;
    const seen = group.state[at]!;
    if ((seen & bit) !== 0) {
      this.counters.duplicates++;
      this.#scores?.noteDelivery(edge, false);
      return;
    }
    if (this.#scores?.isGraylisted(edge)) return;
    group.state[at] = seen | bit;
    if (group.bytes[message & 15]! >= this.#settings.dontWantBytesMin) {
      this.#sendDontWant(peer, message, edge);
    }
    if (this.#init.arrive !== undefined) this.#init.arrive(peer, message, edge);
    else if (this.#validationTicks > 0) {
      const validated = (gossipKinds.validated << 28) | message;
      this.#scheduler.schedule(this.#scheduler.nowTick + this.#validationTicks, edge, validated);
    } else this.#accept(peer, message, group, edge);
  }

  #accept(peer: number, message: number, group: MessageGroup, edge: number): void {
    const now = this.#scheduler.nowTick;
    const place = message & 15;
    this.cache.take(group, peer, 1 << place, now);
    this.counters.noteDelivery(now - group.publishedTick[place]!);
    this.#scores?.noteDelivery(edge, true);
    this.#init.delivered?.(peer, message, edge);
    this.#forward(peer, message, group, edge);
  }

  /** Forwards to mesh neighbours except the sender and, unless modelling js-libp2p, the publisher. */
  #forward(peer: number, message: number, group: MessageGroup, from: number): void {
    if (this.#init.isLazy?.(group.topic) === true) return;
    const topic = this.topics[group.topic]!;
    const origin = group.origin[message & 15]!;
    const bytes = group.bytes[message & 15]!;
    const count = topic.listMesh(peer, this.#list);
    for (let i = 0; i < count; i++) {
      const edge = this.#list[i]!;
      if (edge === from || (!this.#isJsLibp2p && this.#graph.neighbourAt(edge) === origin)) continue;
      if (group.unwanted !== undefined && (group.unwanted[edge]! & (1 << (message & 15))) !== 0) continue;
      this.#sendMessage(peer, edge, message, bytes);
    }
  }

  #listPublishEdges(peer: number, topic: TopicMesh): number {
    if (this.#settings.floodPublish) return topic.listSubscribers(peer, this.#list);
    if (topic.isSubscribed[peer] === 1) return topic.listMesh(peer, this.#list);
    const now = this.#scheduler.nowTick;
    const kept = topic.fanout(peer, now)?.filter((edge) => this.#graph.reverse[edge] !== -1);
    const count =
      kept?.length ??
      this.#wire.pick(this.#list, topic.listSubscribers(peer, this.#list), this.#settings.degree);
    kept?.forEach((edge, i) => {
      this.#list[i] = edge;
    });
    const expires = now + this.#settings.fanoutTtlMs * ticksPerMs;
    topic.setFanout(peer, Array.from(this.#list.subarray(0, count)), expires);
    return count;
  }

  /** Sends IDONTWANT before validation, to suppress the duplicates that would arrive during it. */
  #sendDontWant(peer: number, message: number, from: number): void {
    const count = this.topics[this.cache.groupOf(message).topic]!.listMesh(peer, this.#list);
    for (let i = 0; i < count; i++) {
      if (this.#list[i] === from) continue;
      this.counters.dontWant++;
      this.#wire.transmit(peer, this.#list[i]!, (gossipKinds.dontWant << 28) | message, controlBytes);
    }
  }

  #onDontWant(edge: number, message: number): void {
    const group = this.cache.groupOf(message);
    group.unwanted ??= new Uint16Array(this.#graph.reverse.length);
    group.unwanted[edge] = group.unwanted[edge]! | (1 << (message & 15));
  }

  // --- gossip about messages ---

  #onIHave(edge: number, content: number): void {
    const peer = edge >> this.#graph.slotBits;
    const group = this.cache.groups[content >> 16]!;
    const wanted = content & 0xffff & ~group.state[peer * wordsPerPeer]!;
    if (wanted === 0 || !this.#wire.isOpen(edge) || this.topics[group.topic]!.isSubscribed[peer] === 0) {
      return;
    }
    if (this.#scores?.isBelowGossip(edge)) return;
    this.counters.iwant++;
    const kindAndGroup = (gossipKinds.iwant << 28) | (group.index << 16);
    this.#wire.transmit(peer, edge, kindAndGroup | wanted, controlBytes + messageIdBytes);
  }

  /**
   * Sends every requested message that is still cached. The limit of three sends per neighbour is never reached here.
   */
  #onIWant(edge: number, content: number): void {
    if (!this.#wire.isOpen(edge) || this.#scores?.isBelowGossip(edge)) return;
    const peer = edge >> this.#graph.slotBits;
    const group = this.cache.groups[content >> 16]!;
    let found = content & 0xffff & this.cache.recent(group, peer, this.#settings.historyHeartbeats);
    for (; found !== 0; found &= found - 1) {
      const place = lowestBit(found);
      this.counters.fetched++;
      this.#sendMessage(peer, edge, group.index * messagesPerGroup + place, group.bytes[place]!);
    }
  }

  #onHeartbeat(peer: number): void {
    if (this.isAlive[peer] === 0) return;
    const now = this.#scheduler.nowTick;
    if (now >= this.#retireTick) {
      this.#retireTick = now + this.#heartbeatTicks;
      this.cache.retire(now);
    }
    this.#scores?.decay(peer, now);
    for (const topic of this.topics) if (topic.isSubscribed[peer] === 1) this.#meshes.keepMesh(peer, topic);
    for (const group of this.cache.active) this.#announce(peer, group);
    this.cache.shift(peer);
    this.#scheduler.schedule(
      now + this.#heartbeatTicks,
      peer,
      (gossipKinds.heartbeat << 28) | this.#lives[peer]!,
    );
  }

  /** Sends IHAVE for recently received messages to random neighbours outside the mesh. */
  #announce(peer: number, group: MessageGroup): void {
    const mask = this.cache.recent(group, peer, this.#settings.gossipHeartbeats);
    if (mask === 0) return;
    const topic = this.topics[group.topic]!;
    const isLazy = this.#init.isLazy?.(group.topic) === true;
    const found = topic[isLazy ? 'listSubscribers' : 'listOthers'](peer, this.#list);
    const usual = Math.max(this.#settings.degreeLazy, Math.floor(this.#settings.gossipShare * found));
    const lazyWanted = found < lazyNeighboursMin ? 1 : usual + this.#settings.degree;
    // A real node advertises to its mesh too, or to a single neighbour if it has few and knows that they are connected.
    const wanted = isLazy ? lazyWanted : usual;
    const count = this.#wire.pick(this.#list, found, wanted);
    const packed = (gossipKinds.ihave << 28) | (group.index << 16) | mask;
    for (let i = 0; i < count; i++) {
      this.counters.ihave++;
      this.#wire.transmit(peer, this.#list[i]!, packed, controlBytes + messageIdBytes);
    }
  }

  // --- shared ---

  #startHeartbeat(peer: number): void {
    const phase = this.#random.below(this.#heartbeatTicks);
    const packed = (gossipKinds.heartbeat << 28) | this.#lives[peer]!;
    this.#scheduler.schedule(this.#scheduler.nowTick + phase, peer, packed);
  }

  #sendMessage(peer: number, edge: number, message: number, bytes: number): void {
    this.counters.sends++;
    this.#wire.transmit(peer, edge, (gossipKinds.message << 28) | message, bytes);
  }
}
