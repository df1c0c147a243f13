/** Sends the packets of the gossipsub model over the simulated links, as scheduler events. */
import type { RandomStream } from '../clock/random.ts';
import type { EventScheduler } from '../clock/scheduler.ts';
import type { PacketFaults } from '../network/faults.ts';
import { type LinkModel, lost } from '../network/link-model.ts';
import type { PeerGraph } from '../network/peer-graph.ts';
import type { GossipCounters } from './counters.ts';
import type { PeerScores } from './peer-scores.ts';

/** The gossip event kinds, 1 to 10. The kind is stored in the upper four bits of an event's second integer. */
export const gossipKinds = {
  message: 1,
  ihave: 2,
  iwant: 3,
  graft: 4,
  prune: 5,
  heartbeat: 6,
  dontWant: 7,
  release: 8,
  validated: 9,
  subscription: 10,
} as const;

/** Approximate size of a control packet, for the bandwidth model. */
export const controlBytes = 64;

export interface GossipComponents {
  readonly scheduler: EventScheduler;
  readonly graph: PeerGraph;
  readonly link: LinkModel;
  readonly random: RandomStream;
  readonly faults?: PacketFaults;
  readonly scores?: PeerScores;
}

export class GossipWire {
  readonly counters: GossipCounters;
  readonly #scheduler: EventScheduler;
  readonly #graph: PeerGraph;
  readonly #link: LinkModel;
  readonly #random: RandomStream;
  readonly #faults: PacketFaults | undefined;
  readonly #isAlive: Uint8Array;

  constructor(components: GossipComponents, isAlive: Uint8Array, counters: GossipCounters) {
    this.counters = counters;
    this.#scheduler = components.scheduler;
    this.#graph = components.graph;
    this.#link = components.link;
    this.#random = components.random;
    this.#faults = components.faults;
    this.#isAlive = isAlive;
  }

  /** Moves `wanted` random entries of the first `count` of the list to its front; returns how many. */
  pick(list: Int32Array, count: number, wanted: number): number {
    const picked = Math.min(count, wanted);
    for (let i = 0; i < picked; i++) {
      const j = i + this.#random.below(count - i);
      const kept = list[i]!;
      list[i] = list[j]!;
      list[j] = kept;
    }
    return picked;
  }

  isOpen(edge: number): boolean {
    return this.#isAlive[edge >> this.#graph.slotBits] === 1 && this.#graph.reverse[edge] !== -1;
  }

  transmit(peer: number, edge: number, packed: number, bytes: number): void {
    const reverse = this.#graph.reverse[edge]!;
    if (reverse === -1) return;
    const to = reverse >> this.#graph.slotBits;
    const now = this.#scheduler.nowTick;
    const delay = this.#link.delayTicks(peer, to, bytes, now);
    if (delay === lost) this.counters.lost++;
    else if (this.#faults === undefined) this.#scheduler.schedule(now + delay, reverse, packed);
    else this.#transmitUnderFaults(this.#faults, peer, to, now + delay, reverse, packed);
  }

  #transmitUnderFaults(
    faults: PacketFaults,
    peer: number,
    to: number,
    dueTick: number,
    reverse: number,
    packed: number,
  ): void {
    const fate = faults.decide(peer, to, this.#scheduler.nowTick);
    if (fate.copies === 0) this.counters.lost++;
    for (let copy = 0; copy < fate.copies; copy++) {
      this.#scheduler.schedule(dueTick + fate.delayTicks + copy, reverse, packed);
    }
  }
}
