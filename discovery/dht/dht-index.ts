/**
 * The DHT index. Capability records are stored on the nodes closest to their buckets' keys, and queries go to those
 * nodes. One state machine has all three roles: it publishes its own records, stores those of others, and runs queries.
 */

import type { Did, NodeId } from '../../protocol/brand.ts';
import {
  type Ignored,
  ignore,
  type Machine,
  type MachineInput,
  type SetTimer,
} from '../../protocol/machine.ts';
import type { Keys, LookupHop } from '../../protocol/ports.ts';
import type { SendIndexMessage } from '../gossip/anti-entropy.ts';
import { type IndexMessageOf, type OpenedEntry, packEntry } from '../index-messages.ts';
import { embedRecord } from '../layered-vector.ts';
import { discoveryLimits } from '../limits.ts';
import type { SearchQuery } from '../query.ts';
import { commonOf, type VectorSource } from '../vector-source.ts';
import { Announcer, type AnnouncerComponents, type FindClosest } from './announcer.ts';
import { type BucketKeys, bucketKey, ownBucket } from './bucket-keys.ts';
import { type DhtSettings, dhtDefaults } from './dht-settings.ts';
import { HolderStore } from './holder-store.ts';
import { QueryRunner } from './query-runner.ts';
import type { QueryRunnerComponents } from './query-runner-types.ts';
import type { BucketFacts, DhtFound } from './query-state.ts';
import { readQueryVector } from './query-vector.ts';

const timer = 'dht-index';
/**
 * Local records need no storage limits, since agents' quotas bound their number. The records stay until they expire
 * or are replaced.
 */
const unlimited = {
  bucketRecordsMax: 1e6,
  holderRecordsMax: 1e6,
  agentRecordsMax: 1e6,
  nodeRecordsMax: 1e6,
  holdMs: discoveryLimits.recordLifetimeMs,
};
const ownDefaults: DhtSettings = { ...dhtDefaults, ...unlimited };

export interface DhtIndexComponents {
  readonly hash: Keys['hash'];
  readonly vectors: VectorSource;
  /** The same on every node of the mesh. */
  readonly buckets: BucketKeys;
  /** @see planTravelMs @default 0 */
  travelMs?(node?: NodeId): number;
}

export interface DhtIndexInit {
  readonly self: NodeId;
  readonly mesh: string;
  readonly settings?: Partial<DhtSettings>;
}

export type DhtIndexInput =
  /**
   * A local agent announced, updated or withdrew a public capability. Records with a restricted audience are ignored.
   */
  /** With `staysHere`, a new record is found only by a query that asks every node. */
  | (MachineInput & { readonly type: 'announce'; readonly entry: OpenedEntry; readonly staysHere?: boolean })
  /** `request` is the caller's own name for the query and comes back with `found`. */
  | (MachineInput & {
      readonly type: 'ask';
      readonly request: string;
      readonly query: SearchQuery;
      /** The embedding model's vector for each skill, if available. */
      readonly sentences?: readonly Int8Array[] | undefined;
    })
  /** The directory answered a `find-closest`. `byteCount` is what the lookup sent and received, if known. */
  | (MachineInput & {
      readonly type: 'closest-found';
      readonly request: string;
      readonly nodes: readonly NodeId[];
      readonly lookupMessageCount: number;
      readonly byteCount?: number;
      readonly hops?: readonly LookupHop[] | undefined;
    })
  | (MachineInput & { readonly type: 'directory-failed'; readonly request: string })
  /** A `put` whose records were opened by `openEntries`. */
  | (MachineInput & {
      readonly type: 'put-received';
      readonly from: NodeId;
      readonly message: IndexMessageOf<'put'>;
      readonly entries: readonly OpenedEntry[];
    })
  | (MachineInput & {
      readonly type: 'put-done-received';
      readonly from: NodeId;
      readonly message: IndexMessageOf<'put-done'>;
    })
  | (MachineInput & {
      readonly type: 'query-received';
      readonly from: NodeId;
      readonly message: IndexMessageOf<'query'>;
    })
  /** A `ranked` whose records were opened by `openEntries`. */
  | (MachineInput & {
      readonly type: 'ranked-received';
      readonly from: NodeId;
      readonly message: IndexMessageOf<'ranked'>;
      readonly entries: readonly OpenedEntry[];
      readonly refusedCount: number;
      readonly byteCount: number;
    })
  | (MachineInput & {
      readonly type: 'probe-received';
      readonly from: NodeId;
      readonly message: IndexMessageOf<'probe'>;
    })
  | (MachineInput & {
      readonly type: 'alive-received';
      readonly from: NodeId;
      readonly message: IndexMessageOf<'alive'>;
      readonly byteCount: number;
    })
  | (MachineInput & { readonly type: 'send-failed'; readonly to: NodeId })
  /** The agents attached to this node and the load of each. It replaces the previous input. */
  | (MachineInput & { readonly type: 'load-changed'; readonly attached: ReadonlyMap<Did, number> })
  /** The estimated size of the mesh, which caps each holder's storage at a multiple of its fair share. */
  | (MachineInput & {
      readonly type: 'mesh-size';
      readonly nodeCount: number;
      readonly recordCount: number;
      /** The node ids, needed only in a small mesh. */
      readonly nodes?: readonly NodeId[];
    })
  | (MachineInput & { readonly type: 'timer-fired'; readonly timer: string });

export type DhtIndexEffect = FindClosest | SendIndexMessage | DhtFound | SetTimer | Ignored;

const none: ReadonlyMap<string, number> = new Map();

/**
 * The DHT index state machine. It also acts as the components object of its announcer and query runner, to save memory.
 */
export class DhtIndex
  implements Machine<DhtIndexInput, DhtIndexEffect>, AnnouncerComponents, QueryRunnerComponents
{
  readonly #components: DhtIndexComponents;
  readonly settings: DhtSettings;
  readonly self: NodeId;
  readonly #mesh: string;
  readonly #holder: HolderStore;
  /** This node's own records in all buckets, which answer a query without any message. */
  readonly #own: HolderStore;
  readonly #announcer: Announcer;
  readonly #asker: QueryRunner;
  #attached: ReadonlyMap<string, number> = none;
  #requestCount = 0;
  /**
   * How many local records are stored at other nodes. The rest are found only by asking this node. With 0, queries ask
   * every node, so it suits only a small mesh.
   */
  placedMax = Number.POSITIVE_INFINITY;
  isSparse = false;
  isReserve = false;
  #announcedAtNodeCount = 1;
  #nodes: readonly NodeId[] = [];
  #purgeAtMs = Number.POSITIVE_INFINITY;
  #timerDueAtMs = Number.POSITIVE_INFINITY;

  constructor(components: DhtIndexComponents, init: DhtIndexInit) {
    this.#components = components;
    this.self = init.self;
    this.#mesh = init.mesh;
    this.settings = init.settings === undefined ? dhtDefaults : { ...dhtDefaults, ...init.settings };
    this.#holder = new HolderStore(this.settings);
    this.#own = new HolderStore(
      init.settings === undefined ? ownDefaults : { ...this.settings, ...unlimited },
    );
    this.#announcer = new Announcer(this);
    this.#asker = new QueryRunner(this);
  }

  step(input: DhtIndexInput): readonly DhtIndexEffect[] {
    const effects = this.#dispatch(input);
    return [...effects, ...this.#setTimer(input.atMs)];
  }

  #dispatch(input: DhtIndexInput): readonly DhtIndexEffect[] {
    const { atMs } = input;
    switch (input.type) {
      case 'announce':
        return this.#announce(input.entry, atMs, input.staysHere);
      case 'ask':
        return this.#asker.begin(input.request, input.query, atMs, input.sentences);
      case 'closest-found':
        return this.#closestFound(input);
      case 'directory-failed':
        return this.#closestFound({ ...input, nodes: [], lookupMessageCount: 0 });
      case 'put-received':
        return this.#admitPut(input.from, input.message, input.entries, atMs);
      case 'put-done-received':
        return this.#announcer.putDone(input.from, input.message, atMs);
      case 'query-received':
        return this.#answerQuery(input.from, input.message, atMs);
      case 'ranked-received':
        return this.#asker.ranked(input.from, input.message, input.entries, input, atMs);
      case 'probe-received':
        return this.#answerProbe(input.from, input.message);
      case 'alive-received':
        return this.#asker.alive(input.from, input.message, input.byteCount, atMs);
      case 'send-failed':
        return this.#asker.lost(input.to, atMs);
      case 'load-changed':
        this.#attached = input.attached;
        return [];
      case 'mesh-size':
        this.#nodes = (input.nodes ?? []).filter((node) => node !== this.self);
        return this.#meshSize(input.nodeCount, input.recordCount, atMs);
      case 'timer-fired':
        return input.timer === timer ? this.#wake(atMs) : ignore('foreign-timer');
    }
  }

  /** Returns gauge values: records stored for others, own published records, and running queries. */
  sizes(): { heldCount: number; announcedCount: number; openQueryCount: number } {
    return {
      heldCount: this.#holder.recordCount,
      announcedCount: this.#announcer.recordCount,
      openQueryCount: this.#asker.openCount,
    };
  }

  #announce(entry: OpenedEntry, atMs: number, staysHere = false): readonly DhtIndexEffect[] {
    if (entry.capability.body.audience !== 'mesh') return ignore('private');
    // Storing a record takes time in proportion to its bucket, and a node may have thousands.
    this.#put(this.#own, entry.capability.body.agent, entry, atMs);
    const isPlaced =
      (!staysHere && this.#announcer.recordCount < this.placedMax) || this.#announcer.has(entry);
    return isPlaced ? this.#announcer.announce(entry, atMs) : [];
  }

  #closestFound(input: {
    readonly request: string;
    readonly nodes: readonly NodeId[];
    readonly lookupMessageCount: number;
    readonly hops?: readonly LookupHop[] | undefined;
    readonly byteCount?: number;
    readonly atMs: number;
  }): readonly DhtIndexEffect[] {
    const { request, atMs } = input;
    const { nodes } = input;
    const cost = { messageCount: input.lookupMessageCount, byteCount: input.byteCount ?? 0 };
    return [
      ...this.#announcer.closestFound(request, nodes, atMs),
      ...this.#asker.closestFound(request, nodes, cost, atMs, input.hops),
    ];
  }

  #admitPut(
    from: NodeId,
    message: IndexMessageOf<'put'>,
    entries: readonly OpenedEntry[],
    atMs: number,
  ): readonly DhtIndexEffect[] {
    // A duplicate or outdated record counts as accepted, since the publisher need not retry it.
    const takenCount = entries.filter((entry) => {
      const verdict = this.#put(this.#holder, message.bucket, entry, atMs);
      return verdict === 'taken' || verdict === 'old';
    }).length;
    const refusedCount = message.records.length - takenCount;
    const answer = { kind: 'put-done' as const, request: message.request, takenCount, refusedCount };
    return [{ type: 'send-index-message', to: from, message: answer }];
  }

  #put(store: HolderStore, bucket: string, entry: OpenedEntry, atMs: number) {
    const { vectors } = this.#components;
    const vector = embedRecord(vectors, entry.capability.body, entry.annex?.body);
    this.#purgeAtMs = Math.min(this.#purgeAtMs, atMs + this.settings.holdMs);
    return store.put(bucket, entry, vector, atMs);
  }

  /**
   * Updates the mesh size, and republishes whenever it has doubled. A new node knows only itself, and would otherwise
   * be the only holder of its records until the next round.
   */
  #meshSize(nodeCount: number, recordCount: number, atMs: number): readonly DhtIndexEffect[] {
    this.#limitHolder(nodeCount, recordCount);
    const isLarge = nodeCount > this.settings.everybodyMax;
    this.isSparse =
      isLarge && recordCount <= this.settings.sparseRecordsMax && this.vectors.common !== undefined;
    const widened = isLarge ? this.#announcer.useDomains(atMs) : [];
    if (nodeCount < 2 * this.#announcedAtNodeCount) return widened;
    this.#announcedAtNodeCount = nodeCount;
    return [...widened, ...this.#announcer.again(atMs)];
  }

  #limitHolder(nodeCount: number, recordCount: number): void {
    const { copyCount, ringSize, fairSharesMax, fairShareMin, holderRecordsMax } = this.settings;
    // Further layers about double the buckets of a record.
    const copies = copyCount * (this.vectors.common === undefined ? 1 : 2);
    const fairShare = (recordCount * copies * ringSize) / Math.max(1, nodeCount);
    const recordsMax = Math.max(fairShareMin, Math.ceil(fairShare * fairSharesMax));
    this.#holder.limitTo(Math.min(holderRecordsMax, recordsMax));
  }

  #answerQuery(from: NodeId, message: IndexMessageOf<'query'>, atMs: number): readonly DhtIndexEffect[] {
    const vector = readQueryVector(this.vectors, message);
    if (vector === undefined) return ignore('other-space');
    const [bucket] = message.buckets;
    const { limit, similarityMin, filter } = message;
    const have = new Set(message.have);
    const store = bucket === ownBucket ? this.#own : this.#holder;
    const among = bucket === ownBucket ? this.#attached : undefined;
    const ranked = store.query(
      { bucket: this.#scopeOf(bucket!, vector), vector, limit, similarityMin, have, filter, among },
      atMs,
    );
    const hasModel = vector.length > this.vectors.dimensions;
    const records = ranked.map(({ entry }) =>
      packEntry(entry.capability, hasModel ? entry.annex : undefined),
    );
    const { isFull, refusedNodes } = this.describeBucket(bucket!, atMs);
    const answer = {
      kind: 'ranked' as const,
      request: message.request,
      records,
      isFull,
      ...(message.wantsAll && { refusedNodes }),
    };
    return [{ type: 'send-index-message', to: from, message: answer }];
  }

  /**
   * Returns the bucket to search, or `undefined` for all. Matches on further embedding layers may be in any local
   * bucket.
   */
  #scopeOf(bucket: string, vector: Int8Array): string | undefined {
    return bucket !== ownBucket && vector.length > commonOf(this.vectors).dimensions ? undefined : bucket;
  }

  #answerProbe(from: NodeId, message: IndexMessageOf<'probe'>): readonly DhtIndexEffect[] {
    const agents = message.agents
      .filter((agent) => this.#attached.has(agent))
      .map((agent) => ({ agent, load: this.#attached.get(agent)! }));
    return [
      { type: 'send-index-message', to: from, message: { kind: 'alive', request: message.request, agents } },
    ];
  }

  // The components interface of the announcer and the query runner.

  get vectors(): VectorSource {
    return this.#components.vectors;
  }

  get buckets(): BucketKeys {
    return this.#components.buckets;
  }

  keyOf(bucket: string): Uint8Array {
    const { hash, vectors } = this.#components;
    return bucketKey(hash, this.#mesh, commonOf(vectors).space, bucket);
  }

  travelMs(node?: NodeId): number {
    return this.#components.travelMs?.(node) ?? 0;
  }

  nextRequest(): string {
    return `dht/${++this.#requestCount}`;
  }

  storeLocally(bucket: string, entry: OpenedEntry, nowMs: number): boolean {
    const verdict = this.#put(this.#holder, bucket, entry, nowMs);
    return verdict === 'taken' || verdict === 'old';
  }

  everybody(skillCount: number): { readonly bucket: string; readonly nodes: readonly NodeId[] } | undefined {
    const isSmall =
      this.#nodes.length > 0 && this.#nodes.length * Math.max(1, skillCount) < this.settings.everybodyMax;
    return isSmall || (this.placedMax === 0 && this.#nodes.length > 0)
      ? { bucket: ownBucket, nodes: this.#nodes }
      : undefined;
  }

  describeBucket(bucket: string, nowMs: number): BucketFacts {
    return { isFull: this.#holder.overflows(bucket), refusedNodes: this.#holder.listRefused(bucket, nowMs) };
  }

  ownLoad(agent: string, node: string): number | undefined | 'foreign' {
    return node === this.self ? this.#attached.get(agent) : 'foreign';
  }

  /** Returns the matching records that this node stores, without sending any message. */
  ownRecords(bucket: string, vector: Int8Array, query: SearchQuery, nowMs: number): readonly OpenedEntry[] {
    const wanted = { vector, limit: 100, similarityMin: 0, have: new Set<string>(), filter: query.filter };
    const kept = this.#holder.query({ ...wanted, bucket: this.#scopeOf(bucket, vector) }, nowMs);
    const limit = Math.max(wanted.limit, query.limit ?? 0);
    const own = this.#own.query({ ...wanted, limit, bucket: ownBucket, among: this.#attached }, nowMs);
    return [...kept, ...own].map(({ entry }) => entry);
  }

  #wake(atMs: number): readonly DhtIndexEffect[] {
    this.#timerDueAtMs = Number.POSITIVE_INFINITY;
    if (this.#purgeAtMs <= atMs) this.#purgeAtMs = Math.min(this.#holder.purge(atMs), this.#own.purge(atMs));
    return [...this.#announcer.wake(atMs), ...this.#asker.wake(atMs)];
  }

  #setTimer(nowMs: number): readonly SetTimer[] {
    const dueAtMs = Math.max(nowMs, Math.min(this.#announcer.dueAtMs, this.#asker.dueAtMs, this.#purgeAtMs));
    if (dueAtMs >= this.#timerDueAtMs || dueAtMs === Number.POSITIVE_INFINITY) return [];
    this.#timerDueAtMs = dueAtMs;
    return [{ type: 'set-timer', timer, dueAtMs }];
  }
}
