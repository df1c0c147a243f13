/** Maintains the topic meshes of the gossipsub model: subscriptions, GRAFT, PRUNE with backoff, and peer scores. */
import type { RandomStream } from '../clock/random.ts';
import type { EventScheduler } from '../clock/scheduler.ts';
import { ticksPerMs } from '../clock/ticks.ts';
import { hasBit, type PeerGraph } from '../network/peer-graph.ts';
import { controlBytes, type GossipComponents, type GossipWire, gossipKinds } from './gossip-wire.ts';
import type { PeerScores } from './peer-scores.ts';
import type { SimGossipSettings } from './settings.ts';
import type { TopicMesh } from './topic-mesh.ts';

export interface MeshMaintenanceInit {
  readonly settings: SimGossipSettings;
  /** Called with a peer's edge when the peer grafts or prunes that neighbour. */
  readonly meshed?: (edge: number, what: 'graft' | 'prune') => void;
}

export class MeshMaintenance {
  readonly #scheduler: EventScheduler;
  readonly #graph: PeerGraph;
  readonly #random: RandomStream;
  readonly #scores: PeerScores | undefined;
  readonly #wire: GossipWire;
  readonly #settings: SimGossipSettings;
  readonly #init: MeshMaintenanceInit;
  readonly #isJsLibp2p: boolean;
  /** Reused buffers of edges. */
  readonly #list: Int32Array;
  readonly #others: Int32Array;
  /** Heartbeats of each peer since the start, for opportunistic grafting. Present only with scores. */
  readonly #heartbeatCounts: Uint32Array | undefined;

  constructor(
    { scheduler, graph, random, scores }: GossipComponents,
    wire: GossipWire,
    init: MeshMaintenanceInit,
  ) {
    this.#scheduler = scheduler;
    this.#graph = graph;
    this.#random = random;
    this.#scores = scores;
    this.#wire = wire;
    this.#settings = init.settings;
    this.#init = init;
    this.#isJsLibp2p = init.settings.implementation === 'js-libp2p';
    this.#list = new Int32Array(graph.slotsPerPeer);
    this.#others = new Int32Array(graph.slotsPerPeer);
    this.#heartbeatCounts = scores === undefined ? undefined : new Uint32Array(graph.peerCount);
  }

  tellSubscription(peer: number, topic: TopicMesh): void {
    topic.subscribeUnheard(peer);
    for (const edge of this.#graph.edgesOf(peer)) this.#sendSubscription(peer, edge, topic);
  }

  #sendSubscription(peer: number, edge: number, topic: TopicMesh): void {
    this.#wire.transmit(peer, edge, (gossipKinds.subscription << 28) | topic.index, controlBytes);
  }

  /** Like js-libp2p, grafts the first subscribers that announce themselves while the mesh is too small. */
  onSubscription(edge: number, topic: TopicMesh): void {
    const peer = edge >> this.#graph.slotBits;
    if (!this.#wire.isOpen(edge) || topic.isSubscribed[this.#graph.neighbourAt(edge)] === 0) return;
    topic.noteSubscriber(edge);
    if (topic.isSubscribed[peer] === 0 || topic.has(edge)) return;
    if (topic.size(peer) >= this.#settings.degreeLow) return;
    if (topic.isBackedOff(edge, this.#scheduler.nowTick) || this.#scores?.isNegative(edge)) return;
    this.#graft(peer, edge, topic);
  }

  /** Exchanges subscriptions on a new connection: instantly, or as messages when modelling js-libp2p. */
  meet(edge: number, topic: TopicMesh): void {
    if (!this.#isJsLibp2p) return topic.noteConnection(edge);
    for (const end of [edge, this.#graph.reverse[edge]!]) {
      const peer = end >> this.#graph.slotBits;
      if (topic.isSubscribed[peer] === 1) this.#sendSubscription(peer, end, topic);
    }
  }

  onGraft(edge: number, topic: TopicMesh): void {
    const peer = edge >> this.#graph.slotBits;
    if (!this.#wire.isOpen(edge) || topic.isSubscribed[peer] === 0 || topic.has(edge)) return;
    const now = this.#scheduler.nowTick;
    if (topic.isBackedOff(edge, now)) {
      this.#scores?.notePenalty(edge);
      this.prune(peer, edge, topic, this.#settings.pruneBackoffMs);
    } else if ((this.#scores?.isNegative(edge) ?? false) || this.#isFull(peer, edge, topic)) {
      this.prune(peer, edge, topic, this.#settings.pruneBackoffMs);
    } else {
      topic.add(edge);
      this.#scores?.noteGraft(edge, now);
    }
  }

  /** A full mesh accepts only peers that this peer dialled (v1.1, outbound quotas). */
  #isFull(peer: number, edge: number, topic: TopicMesh): boolean {
    const { outbound, wordsPerPeer: words, slotBits } = this.#graph;
    return topic.size(peer) >= this.#settings.degreeHigh && !hasBit(outbound, words, slotBits, edge);
  }

  /** Bit 27 of `content` says whether the short backoff of an unsubscription applies. */
  onPrune(edge: number, topic: TopicMesh, content: number): void {
    if (!this.#wire.isOpen(edge)) return;
    const isLeaving = (content & (1 << 27)) !== 0;
    const backoffMs = isLeaving ? this.#settings.unsubscribeBackoffMs : this.#settings.pruneBackoffMs;
    const now = this.#scheduler.nowTick;
    if (topic.has(edge)) this.#scores?.notePrune(edge, now);
    topic.remove(edge);
    topic.backOff(edge, now + backoffMs * ticksPerMs, now);
  }

  keepMesh(peer: number, topic: TopicMesh): void {
    const s = this.#settings;
    if (this.#scores !== undefined) this.#pruneNegative(peer, topic, this.#scores);
    const size = topic.size(peer);
    if (size < s.degreeLow) this.graftMore(peer, topic, s.degree - size, false);
    else if (size > s.degreeHigh) this.#cutDown(peer, topic, size);
    else if (s.degreeOut > 0) {
      const missing = s.degreeOut - topic.outboundCount(peer);
      if (missing > 0) this.graftMore(peer, topic, missing, true);
    }
    if (this.#scores !== undefined) this.#graftOpportunistically(peer, topic, this.#scores);
  }

  graftMore(peer: number, topic: TopicMesh, wanted: number, outboundOnly: boolean): void {
    const now = this.#scheduler.nowTick;
    const { outbound, wordsPerPeer: words, slotBits } = this.#graph;
    const found = topic.listOthers(peer, this.#list);
    let count = 0;
    for (let i = 0; i < found; i++) {
      const edge = this.#list[i]!;
      if (outboundOnly && !hasBit(outbound, words, slotBits, edge)) continue;
      if (topic.isBackedOff(edge, now) || this.#scores?.isNegative(edge)) continue;
      this.#list[count++] = edge;
    }
    count = this.#wire.pick(this.#list, count, wanted);
    for (let i = 0; i < count; i++) this.#graft(peer, this.#list[i]!, topic);
  }

  #graft(peer: number, edge: number, topic: TopicMesh): void {
    topic.add(edge);
    this.#scores?.noteGraft(edge, this.#scheduler.nowTick);
    this.#wire.counters.graft++;
    this.#init.meshed?.(edge, 'graft');
    this.#wire.transmit(peer, edge, (gossipKinds.graft << 28) | topic.index, controlBytes);
  }

  prune(peer: number, edge: number, topic: TopicMesh, backoffMs: number): void {
    const now = this.#scheduler.nowTick;
    if (topic.has(edge)) this.#scores?.notePrune(edge, now);
    topic.remove(edge);
    topic.backOff(edge, now + backoffMs * ticksPerMs, now);
    this.#wire.counters.prune++;
    this.#init.meshed?.(edge, 'prune');
    const isLeaving = backoffMs === this.#settings.unsubscribeBackoffMs ? 1 << 27 : 0;
    this.#wire.transmit(peer, edge, (gossipKinds.prune << 28) | isLeaving | topic.index, controlBytes);
  }

  /**
   * Prunes an oversubscribed mesh: keeps the best-scored peers, fills up at random, and preserves the outbound quota.
   */
  #cutDown(peer: number, topic: TopicMesh, size: number): void {
    const s = this.#settings;
    const { outbound, wordsPerPeer: words, slotBits } = this.#graph;
    topic.listMesh(peer, this.#list);
    this.#wire.pick(this.#list, size, size);
    const ranked = Array.from(this.#list.subarray(0, size));
    const scores = this.#scores;
    if (scores !== undefined) {
      ranked.sort((a, b) => scores.score(b) - scores.score(a));
      this.#shuffleTail(ranked, s.degreeScore);
    }
    const isOutbound = (edge: number) => hasBit(outbound, words, slotBits, edge);
    let kept = ranked.slice(0, s.degree).filter(isOutbound).length;
    for (let i = s.degree; i < size && kept < s.degreeOut; i++) {
      if (!isOutbound(ranked[i]!)) continue;
      ranked.splice(0, 0, ...ranked.splice(i, 1));
      kept++;
    }
    for (const edge of ranked.slice(s.degree)) this.prune(peer, edge, topic, s.pruneBackoffMs);
  }

  #shuffleTail(list: number[], from: number): void {
    const tail = this.#random.shuffle(list.slice(from));
    for (let i = 0; i < tail.length; i++) list[from + i] = tail[i]!;
  }

  #pruneNegative(peer: number, topic: TopicMesh, scores: PeerScores): void {
    const count = topic.listMesh(peer, this.#others);
    for (let i = 0; i < count; i++) {
      if (scores.isNegative(this.#others[i]!)) {
        this.prune(peer, this.#others[i]!, topic, this.#settings.pruneBackoffMs);
      }
    }
  }

  #graftOpportunistically(peer: number, topic: TopicMesh, scores: PeerScores): void {
    const counts = this.#heartbeatCounts!;
    counts[peer] = counts[peer]! + 1;
    if (counts[peer]! % this.#settings.opportunisticGraftHeartbeats !== 0) return;
    const size = topic.listMesh(peer, this.#list);
    if (size < 2) return;
    const ranked = Array.from(this.#list.subarray(0, size), (edge) => scores.score(edge)).sort(
      (a, b) => a - b,
    );
    const median = ranked[size >> 1]!;
    if (median >= scores.settings.opportunisticGraftScore) return;
    const found = topic.listOthers(peer, this.#others);
    let count = 0;
    for (let i = 0; i < found; i++) {
      const edge = this.#others[i]!;
      if (scores.score(edge) > median && !topic.isBackedOff(edge, this.#scheduler.nowTick)) {
        this.#list[count++] = edge;
      }
    }
    count = this.#wire.pick(this.#list, count, this.#settings.opportunisticGraftPeers);
    for (let i = 0; i < count; i++) this.#graft(peer, this.#list[i]!, topic);
  }
}
