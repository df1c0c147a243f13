/** Drives the DHT index: own records into the mesh, the records that this node keeps for others, and queries. */

import type { CapabilityContext, CapabilityRecord } from '../../../discovery/capability-record.ts';
import {
  createConceptKeys,
  type DhtFound,
  DhtIndex,
  type DhtIndexEffect,
  type DhtIndexInput,
  dhtDefaults,
  MeshSize,
} from '../../../discovery/dht/index.ts';
import { type IndexMessage, type OpenedEntry, openEntries } from '../../../discovery/index-messages.ts';
import type { SearchQuery } from '../../../discovery/query.ts';
import type { VectorSource } from '../../../discovery/vector-source.ts';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import { utf8 } from '../../../protocol/bytes.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import { documentsCapability, noDocumentsTag } from '../../../protocol/own-marks.ts';
import type { Directory, DirectoryEvent } from '../../../protocol/ports.ts';
import type { PeerCore, TimerOwner } from '../core/index.ts';
import type { PresenceModule } from '../presence/index.ts';

export interface DhtServiceComponents {
  readonly core: PeerCore;
  readonly vectors: VectorSource;
  readonly presence: PresenceModule;
}

/** What this service needs from the capability service. */
export interface DhtHost {
  /** How records of others are checked now. */
  context(): CapabilityContext;
  send(to: NodeId, message: IndexMessage): void;
  /** Mean number of records of a node, from the neighbours' beacons. */
  recordsPerNode(): number;
  announceOwnInDht(): void;
}

/** A source without documents has no topic to search for, and the roster lists it. */
export const isRosterOnly = ({ tags = [], audience }: CapabilityRecord) =>
  audience === 'mesh' && [noDocumentsTag, ...documentsCapability.tags].every((tag) => tags.includes(tag));

/** Nodes that a lookup for the size wants: Kademlia's k, and more than a small mesh has. */
const sizeLookupCount = 20;
/**
 * An estimate needs only the ids of the nodes, and the closest few nodes know these ids. Asking every node would
 * open a connection to each.
 */
const sizeAskedCount = 4;
/**
 * The interval between estimates of the mesh's size. It starts at the minimum, doubles each time, and resets when the
 * size has doubled.
 */
const sizeEveryMinMs = 5_000;
const sizeEveryMaxMs = 60_000;

export class DhtService implements TimerOwner {
  readonly #parts: DhtServiceComponents;
  readonly #core: PeerCore;
  readonly #directory: Directory;
  readonly #host: DhtHost;
  readonly index: DhtIndex;
  readonly #waiting = new CompactMap<string, (found: DhtFound) => void>();
  #requestCount = 0;
  readonly #size = new MeshSize();
  #isSizeWatched = false;
  #sizeEveryMs = sizeEveryMinMs;
  /** The nodes from the last lookup, if the mesh is small enough that it found them all. */
  #found: readonly NodeId[] = [];
  #sizeLookups = 0;
  #largestCount = 1;
  placesSources = false;

  constructor(parts: DhtServiceComponents, directory: Directory, host: DhtHost) {
    this.#parts = parts;
    this.#core = parts.core;
    this.#directory = directory;
    this.#host = host;
    const { vectors } = parts;
    let buckets: ReturnType<typeof createConceptKeys> | undefined;
    this.index = new DhtIndex(
      {
        hash: this.#core.keys.hash,
        vectors,
        travelMs: (node) => parts.core.travelMs(node),
        // The codebook takes 2 MB, and a small mesh never needs it.
        get buckets() {
          buckets ??= createConceptKeys(vectors, dhtDefaults.copyCount);
          return buckets;
        },
      },
      { self: this.#core.self, mesh: this.#core.mesh },
    );
  }

  #step(input: DhtIndexInput): void {
    for (const effect of this.index.step(input)) this.#perform(effect);
  }

  #perform(effect: DhtIndexEffect): void {
    switch (effect.type) {
      case 'find-closest':
        return this.#directory.closest(effect.request, effect.key, effect.count);
      case 'send-index-message': {
        const { to, message } = effect;
        return this.#core.turn.afterCommit(() => this.#host.send(to, message));
      }
      case 'found': {
        const done = this.#waiting.get(effect.request);
        this.#waiting.delete(effect.request);
        return done?.(effect);
      }
      case 'set-timer':
        return this.#core.timers.apply('dht', effect, this);
      case 'ignored':
        return this.#core.countIgnored('dht', effect.reason);
    }
  }

  onTimer(timer: string, atMs: number, machine: string): void {
    if (machine === 'dht') this.#step({ type: 'timer-fired', timer, atMs });
    else this.#lookAround();
  }

  /** False for a message that is not for the DHT index. */
  onPacket(from: NodeId, message: IndexMessage, byteCount: number): boolean {
    const atMs = this.#core.clock.nowMs();
    switch (message.kind) {
      case 'put':
        this.#step({
          type: 'put-received',
          from,
          message,
          entries: this.#open(message.records).opened,
          atMs,
        });
        return true;
      case 'put-done':
        this.#step({ type: 'put-done-received', from, message, atMs });
        return true;
      case 'query':
        this.#step({ type: 'query-received', from, message, atMs });
        return true;
      case 'ranked': {
        const { opened, refusals } = this.#open(message.records);
        const refusedCount = refusals.length;
        this.#step({
          type: 'ranked-received',
          from,
          message,
          entries: opened,
          refusedCount,
          byteCount,
          atMs,
        });
        return true;
      }
      case 'probe':
        this.#step({ type: 'probe-received', from, message, atMs });
        return true;
      case 'alive':
        this.#step({ type: 'alive-received', from, message, byteCount, atMs });
        return true;
      default:
        return false;
    }
  }

  #open(records: Parameters<typeof openEntries>[0]): ReturnType<typeof openEntries> {
    const read = openEntries(records, this.#host.context());
    for (const reason of read.refusals) this.#core.countIgnored('dht', reason);
    return read;
  }

  // The size of the mesh.

  #lookAround(): void {
    if (!this.#isSizeWatched) return;
    // Look around eight different keys in turn: one place may be crowded by chance.
    const key = this.#core.keys.hash(utf8(`amp/1/size\n${this.#core.self}\n${this.#sizeLookups++ % 8}`));
    this.#directory.closest(`size/${this.#sizeLookups}`, key, sizeLookupCount, sizeAskedCount);
    this.#lookAroundIn(this.#sizeEveryMs);
    this.#sizeEveryMs = Math.min(sizeEveryMaxMs, 2 * this.#sizeEveryMs);
  }

  #lookAroundIn(delayMs: number): void {
    const dueAtMs = this.#core.clock.nowMs() + delayMs;
    this.#core.timers.apply('dht-size', { type: 'set-timer', timer: 'look', dueAtMs }, this);
  }

  #updateMeshSize(event: DirectoryEvent): void {
    if (event.type !== 'closest-found' || event.nodes.length === 0 || !this.#isSizeWatched) return;
    const before = this.#size.nodeCount;
    this.#size.see(sizeLookupCount, event.distances);
    this.#found = this.#size.isCounted ? event.nodes : [];
    if (this.#size.nodeCount >= 2 * before) {
      this.#sizeEveryMs = sizeEveryMinMs;
      this.#lookAroundIn(this.#sizeEveryMs);
    }
    this.#tellSize();
  }

  /** In a small mesh most nodes are neighbours: count them instead of waiting for lookups. */
  #tellSize(): void {
    const nodes = this.#size.isCounted
      ? [...new Set([this.#core.self, ...this.#found, ...this.#core.transport.peers()])]
      : [];
    const nodeCount = Math.max(nodes.length, this.#size.nodeCount);
    // The DHT's servers also hold the records of its clients.
    const perServer = this.#host.recordsPerNode() / this.#serverShare();
    const recordCount = Math.ceil(nodeCount * (this.#isSizeWatched ? perServer : 1));
    this.#step({ type: 'mesh-size', nodes, nodeCount, recordCount, atMs: this.#core.clock.nowMs() });
    if (nodeCount < 2 * this.#largestCount) return;
    this.#largestCount = nodeCount;
    this.#parts.presence.attachments.lookup?.meshGrew();
  }

  #serverShare(): number {
    return this.#directory.serverShare?.() ?? 1;
  }

  /** Handles a directory event. Returns false if it belongs to another service's request. */
  applyDirectoryEvent(event: DirectoryEvent): boolean {
    if (event.request.startsWith('size/')) {
      this.#updateMeshSize(event);
      return true;
    }
    if (!event.request.startsWith('dht/')) return false;
    const { request } = event;
    const atMs = this.#core.clock.nowMs();
    if (event.type === 'closest-found') {
      const { nodes, hops, lookupMessageCount } = event;
      const byteCount = lookupMessageCount * lookupMessageBytes;
      this.#step({ type: 'closest-found', request, nodes, hops, lookupMessageCount, byteCount, atMs });
    } else this.#step({ type: 'directory-failed', request, atMs });
    return true;
  }

  announce(entry: OpenedEntry): void {
    const isRostered = isRosterOnly(entry.capability.body);
    // The first record loads the codebook.
    if (this.index.isReserve && isRostered) return;
    const staysHere = isRostered && !this.placesSources;
    this.#step({ type: 'announce', entry, staysHere, atMs: this.#core.clock.nowMs() });
  }

  /** Sets whether sources without documents are stored at other nodes too. */
  placeSources(isNeeded: boolean): void {
    const isNew = isNeeded && !this.placesSources;
    this.placesSources = isNeeded;
    if (isNew) this.#host.announceOwnInDht();
  }

  /** `done` is called once, at the query's deadline at the latest. */
  ask(query: SearchQuery, done: (found: DhtFound) => void, sentences?: readonly Int8Array[]): void {
    const request = `ask/${++this.#requestCount}`;
    this.#waiting.set(request, done);
    this.#step({ type: 'ask', request, query, sentences, atMs: this.#core.clock.nowMs() });
  }

  sendFailed(to: NodeId): void {
    this.#step({ type: 'send-failed', to, atMs: this.#core.clock.nowMs() });
  }

  setAttached(attached: ReadonlyMap<Did, number>): void {
    this.#step({ type: 'load-changed', attached, atMs: this.#core.clock.nowMs() });
  }

  /** Updates the mesh's size from beacons. Used where beacons reach every node. */
  setMesh({ nodes, recordCount }: { readonly nodes: readonly NodeId[]; readonly recordCount: number }): void {
    const facts = { nodes, nodeCount: nodes.length, recordCount };
    this.#step({ type: 'mesh-size', ...facts, atMs: this.#core.clock.nowMs() });
  }

  /** Starts or stops estimating the size of the mesh from lookups. */
  watchSize(isWatched: boolean): void {
    this.#isSizeWatched = isWatched;
    this.#sizeEveryMs = sizeEveryMinMs;
    this.#lookAround();
  }

  /** Called when a neighbour connects or disconnects. */
  neighboursChanged(): void {
    if (this.#isSizeWatched && this.#size.isCounted) this.#tellSize();
  }

  /** Nodes in the mesh: counted while they are few, estimated beyond. */
  nodeCount(): number {
    const estimate = Math.round(this.#size.nodeCount / this.#serverShare());
    return Math.max(estimate, this.#size.isCounted ? this.#core.transport.peers().length + 1 : 1);
  }
}

/** A request and the answer with twenty addresses have 1.6 KiB together. */
const lookupMessageBytes = 820;
