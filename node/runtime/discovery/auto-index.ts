/**
 * Decides for `index: auto` whether this node keeps the full gossip index, or relies on the DHT alone.
 *
 * Nodes need no agreement. One that finds the mesh too large switches, and then sends its heartbeats directly to its
 * neighbours, which follow. A node that cannot switch is recognised by its gossiped
 * heartbeats, and keeps or brings the others back to gossip.
 */
import { type Beacon, beaconIntervalMs, leaseIntervals } from '../../../discovery/presence.ts';

/**
 * The gossip index is exact and lists every agent, but costs each node ten heartbeats per second instead of one. It is
 * kept below this number of nodes. A node follows its neighbours from half of that, and returns below a quarter.
 */
export const gossipNodesMax = 64;
/** Beyond this, a node that depends on gossip no longer brings the mesh back to it. */
const beyondGossipNodes = 5_000;
/**
 * Nodes count toward the size for this long. Their leases cannot be used for the count, because leases lapse when
 * gossip overloads the mesh.
 */
const countedMs = 120_000;
/** After a switch the size comes from DHT lookups, which need this long to settle. */
const settleMs = 300_000;

/** In a mesh of at most this size, a query asks every node, so no node stores its DHT records elsewhere. */
const tinyNodesMax = 8;
/** While gossip serves the searches, filling the DHT can wait until the nodes have joined. */
const reserveAfterMs = 60_000;

export class AutoIndex {
  readonly #nodesMax: number;
  /** When each of the latest nodes gossiped a heartbeat, oldest first. */
  readonly #heardAtMs = new Map<string, number>();
  #sinceMs: number;
  /** Until when each node that relies on gossip counts. A long lease can end early, so they are kept apart. */
  readonly #gossipNeeds = new Map<string, number>();
  #dhtNeededUntilMs = 0;
  /** Whether this node relies on the DHT alone. */
  isLarge = false;
  /** Whether this node stores its records in the DHT even if no search needs them there. */
  keepsReserve = false;
  #outgrownAtMs: number | undefined;

  constructor(atMs: number, nodesMax = gossipNodesMax) {
    this.#sinceMs = atMs;
    this.#nodesMax = nodesMax;
  }

  /** Records a gossiped heartbeat. */
  noteNode({ node, leaving }: Pick<Beacon, 'node' | 'leaving'>, atMs: number): void {
    if (this.isLarge) return;
    this.#heardAtMs.delete(node);
    if (leaving !== true) this.#heardAtMs.set(node, atMs);
    for (const [oldest, heardAtMs] of this.#heardAtMs) {
      if (this.#heardAtMs.size < this.#nodesMax && atMs - heardAtMs < countedMs) return;
      this.#heardAtMs.delete(oldest);
    }
  }

  /** Records the heartbeat of a node that relies on gossip, or of a neighbour that relies on the DHT. */
  noteNeed(index: 'gossip' | 'dht', node: string, untilMs: number): void {
    if (index === 'gossip') this.#gossipNeeds.set(node, untilMs);
    else this.#dhtNeededUntilMs = Math.max(this.#dhtNeededUntilMs, untilMs);
  }

  noteDown(node: string): void {
    this.#gossipNeeds.delete(node);
  }

  /** Whether some records may be in the DHT only. */
  isDhtNeeded(atMs: number): boolean {
    return this.isLarge || atMs < this.#dhtNeededUntilMs;
  }

  /** Updates {@link isLarge} and {@link keepsReserve}. */
  decide(liveCount: number, atMs: number): void {
    for (const [node, untilMs] of this.#gossipNeeds) {
      if (untilMs > atMs) break;
      this.#gossipNeeds.delete(node);
    }
    const nodeCount = Math.max(liveCount, this.#heardAtMs.size + 1);
    this.#outgrownAtMs = liveCount > tinyNodesMax ? (this.#outgrownAtMs ?? atMs) : undefined;
    this.keepsReserve = atMs - (this.#outgrownAtMs ?? atMs) >= reserveAfterMs;
    const size = nodeCount / this.#nodesMax;
    const isGossipNeeded = this.#gossipNeeds.size > 0 && nodeCount < beyondGossipNodes;
    const ageMs = atMs - this.#sinceMs;
    // A node must first have had time to receive everybody's heartbeat.
    const isTooLarge = size >= 1 && ageMs >= leaseIntervals * beaconIntervalMs(nodeCount);
    const staysLarge = size >= 1 / 4 || ageMs < settleMs;
    const isWanted = this.isLarge ? staysLarge : isTooLarge || (this.isDhtNeeded(atMs) && size >= 1 / 2);
    const isLarge = isWanted && !isGossipNeeded;
    if (isLarge === this.isLarge) return;
    this.isLarge = isLarge;
    this.#sinceMs = atMs;
    this.#heardAtMs.clear();
  }
}
