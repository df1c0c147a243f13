/**
 * Publishes this node's capability records in the DHT. For each bucket of each record it finds the nodes closest to the
 * key and stores the record there. If they are full it moves on to the next closest group (ring). It republishes
 * periodically.
 */

import type { NodeId } from '../../protocol/brand.ts';
import { CompactMap } from '../../protocol/collections/compact-map.ts';
import { capabilityKey, capabilityText } from '../capability-record.ts';
import type { SendIndexMessage } from '../gossip/anti-entropy.ts';
import { bucketOf } from '../gossip/record-table.ts';
import { type IndexMessageOf, type OpenedEntry, packEntry } from '../index-messages.ts';
import type { VectorSource } from '../vector-source.ts';
import { type BucketKeys, domainMark, nameBuckets, sparseBucket } from './bucket-keys.ts';
import type { DhtSettings } from './dht-settings.ts';

export interface FindClosest {
  readonly type: 'find-closest';
  readonly request: string;
  /** 32 bytes. */
  readonly key: Uint8Array;
  readonly count: number;
}

export interface AnnouncerComponents {
  readonly settings: DhtSettings;
  readonly vectors: VectorSource;
  readonly buckets: BucketKeys;
  readonly self: NodeId;
  /** Whether the mesh uses the common bucket. */
  readonly isSparse: boolean;
  /** Whether searches use gossip, so that the DHT's records are only a reserve. */
  readonly isReserve: boolean;
  keyOf(bucket: string): Uint8Array;
  nextRequest(): string;
  travelMs(node?: NodeId): number;
  /** Stores a record locally because this node is among the closest. Returns whether the record was accepted. */
  storeLocally(bucket: string, entry: OpenedEntry, nowMs: number): boolean;
}

const nobody: readonly NodeId[] = [];

/** One record in one bucket. */
class Placement {
  readonly key: string;
  readonly bucket: string;
  ring = 0;
  state: 'resting' | 'looking' | 'putting' = 'resting';
  dueAtMs = 0;
  /** The pending lookup or put, or `undefined` while idle. */
  request: string | undefined = undefined;
  /** Holders that have not answered yet. */
  waiting: readonly NodeId[] = nobody;
  takenCount = 0;
  fullCount = 0;
  /** Consecutive rounds in which no holder answered, as in a mesh where most nodes have no DHT index. */
  unansweredCount = 0;
  /** For a bucket of the record's previous text: updates are sent until the old record would have expired there. */
  lastRoundAtMs = Number.POSITIVE_INFINITY;

  constructor(key: string, bucket: string) {
    this.key = key;
    this.bucket = bucket;
  }
}

export type AnnouncerEffect = FindClosest | SendIndexMessage;

export class Announcer {
  readonly #components: AnnouncerComponents;
  readonly #entries = new CompactMap<string, OpenedEntry>();
  /** One placement per bucket of each local record. */
  #placements: readonly Placement[] = [];
  #usesDomains = false;

  constructor(components: AnnouncerComponents) {
    this.#components = components;
  }

  /** Number of records that this node is publishing. */
  get recordCount(): number {
    return this.#entries.size;
  }

  /** Whether some version of the record is being published. */
  has(entry: OpenedEntry): boolean {
    return this.#entries.has(capabilityKey(entry.capability.body));
  }

  /** The buckets of a record that is announced here. */
  bucketsOf(entry: OpenedEntry): readonly string[] {
    const { vectors, buckets } = this.#components;
    return buckets
      .bucketsOf(vectors.embed(capabilityText(entry.capability.body)))
      .filter((bucket) => this.#usesDomains || !bucket.startsWith(domainMark))
      .concat(this.#usesDomains && this.#components.isSparse ? [sparseBucket] : [])
      .concat(nameBuckets(entry.capability.body));
  }

  /** Starts storing records in the wider domain buckets too, once the mesh is too large to query every node. */
  useDomains(nowMs: number): readonly AnnouncerEffect[] {
    if (this.#usesDomains || this.#components.vectors.common === undefined) return [];
    this.#usesDomains = true;
    return [...this.#entries.values()].flatMap((entry) => this.announce(entry, nowMs));
  }

  /** Starts publishing a record, a new version of it, or its withdrawal. */
  announce(entry: OpenedEntry, nowMs: number): readonly AnnouncerEffect[] {
    const { body } = entry.capability;
    const key = capabilityKey(body);
    const isWithdrawn = body.withdrawn === true;
    const buckets = new Set(isWithdrawn ? [] : this.bucketsOf(entry));
    const lastRoundAtMs = nowMs + this.#components.settings.holdMs;
    for (const placement of this.#placements) {
      if (placement.key !== key || buckets.has(placement.bucket)) continue;
      placement.lastRoundAtMs = lastRoundAtMs;
      this.#rest(placement, nowMs);
    }
    this.#entries.set(key, entry);
    for (const bucket of buckets) {
      let placement = this.#placements.find(
        (placement) => placement.key === key && placement.bucket === bucket,
      );
      if (placement === undefined) {
        placement = new Placement(key, bucket);
        this.#placements = this.#placements.concat(placement);
      }
      placement.lastRoundAtMs = Number.POSITIVE_INFINITY;
      this.#rest(placement, nowMs);
    }
    return this.wake(nowMs);
  }

  /** Republishes every record now, because the mesh has grown and other nodes are closest. */
  again(nowMs: number): readonly AnnouncerEffect[] {
    for (const placement of this.#placements) if (placement.state === 'resting') this.#rest(placement, nowMs);
    return this.wake(nowMs);
  }

  get dueAtMs(): number {
    let dueAtMs = Number.POSITIVE_INFINITY;
    for (const placement of this.#placements) dueAtMs = Math.min(dueAtMs, placement.dueAtMs);
    return dueAtMs;
  }

  /** Starts the rounds that are due, and evaluates puts and lookups that have timed out. */
  wake(nowMs: number): readonly AnnouncerEffect[] {
    const effects: AnnouncerEffect[] = [];
    for (const placement of this.#placements) {
      if (placement.dueAtMs > nowMs) continue;
      const isUnused = placement.bucket === sparseBucket && !this.#components.isSparse;
      const isOver = placement.state === 'resting' && (isUnused || placement.lastRoundAtMs <= nowMs);
      if (isOver || this.#isExpired(placement.key, nowMs)) this.#drop(placement);
      else if (placement.state === 'resting') effects.push(this.#startLookup(placement, 0, nowMs));
      else effects.push(...this.#judge(placement, nowMs));
    }
    return effects;
  }

  closestFound(request: string, nodes: readonly NodeId[], nowMs: number): readonly AnnouncerEffect[] {
    const placement = this.#placements.find((placement) => placement.request === request);
    if (placement === undefined || placement.state !== 'looking') return [];
    const { ringSize, answerMs } = this.#components.settings;
    const ring = nodes.slice(placement.ring * ringSize, (placement.ring + 1) * ringSize);
    placement.state = 'putting';
    placement.dueAtMs =
      nowMs + answerMs + Math.max(0, ...ring.map((node) => this.#components.travelMs(node)));
    const { self } = this.#components;
    const others = ring.filter((node) => node !== self);
    const entry = this.#entries.get(placement.key)!;
    placement.waiting = others;
    if (ring.includes(self)) {
      if (this.#components.storeLocally(placement.bucket, entry, nowMs)) placement.takenCount += 1;
      else placement.fullCount += 1;
    }
    if (others.length === 0) return this.#judge(placement, nowMs);
    const records = [packEntry(entry.capability, entry.annex)];
    return others.map((to) => {
      const message = { kind: 'put' as const, request, bucket: placement.bucket, records };
      return { type: 'send-index-message', to, message };
    });
  }

  putDone(from: NodeId, message: IndexMessageOf<'put-done'>, nowMs: number): readonly AnnouncerEffect[] {
    const placement = this.#placements.find((placement) => placement.request === message.request);
    if (placement?.waiting.includes(from) !== true) return [];
    placement.waiting = placement.waiting.filter((node) => node !== from);
    if (message.takenCount > 0) placement.takenCount += 1;
    else placement.fullCount += 1;
    return placement.waiting.length === 0 ? this.#judge(placement, nowMs) : [];
  }

  #judge(placement: Placement, nowMs: number): readonly AnnouncerEffect[] {
    const { ringsMax, retryMs, ...periods } = this.#components.settings;
    const republishMs = this.#components.isReserve ? periods.reserveRepublishMs : periods.republishMs;
    const isKept = placement.takenCount >= 2 || (placement.takenCount === 1 && placement.fullCount === 0);
    if (!isKept && placement.fullCount > 0 && placement.ring + 1 < ringsMax) {
      return [this.#startLookup(placement, placement.ring + 1, nowMs)];
    }
    // Full holders will still be full a moment later, so retry early only if none replied.
    const isAnswered = placement.takenCount + placement.fullCount > 0;
    const waitMs = isAnswered ? republishMs : Math.min(republishMs, retryMs * 2 ** placement.unansweredCount);
    placement.unansweredCount = isAnswered ? 0 : placement.unansweredCount + 1;
    // Add deterministic jitter of up to a fifth of the period, so that one node's republishes do not coincide.
    const spreadMs = Math.floor((bucketOf(`${placement.key} ${placement.bucket}`, 1_000) * waitMs) / 5_000);
    this.#rest(placement, nowMs + waitMs - spreadMs);
    return [];
  }

  #startLookup(placement: Placement, ring: number, nowMs: number): FindClosest {
    const { ringSize, answerMs } = this.#components.settings;
    if (ring === 0) placement.takenCount = 0;
    placement.fullCount = 0;
    placement.ring = ring;
    placement.state = 'looking';
    placement.request = this.#components.nextRequest();
    // A lookup takes several round trips.
    placement.dueAtMs = nowMs + 10 * answerMs + 2 * this.#components.travelMs();
    const key = this.#components.keyOf(placement.bucket);
    return { type: 'find-closest', request: placement.request, key, count: ringSize * (ring + 1) };
  }

  #rest(placement: Placement, dueAtMs: number): void {
    placement.request = undefined;
    placement.waiting = nobody;
    placement.state = 'resting';
    placement.dueAtMs = dueAtMs;
  }

  #isExpired(key: string, nowMs: number): boolean {
    return (this.#entries.get(key)?.capability.body.expiresAt ?? 0) <= nowMs;
  }

  #drop(placement: Placement): void {
    placement.request = undefined;
    this.#placements = this.#placements.filter((candidate) => candidate !== placement);
    if (!this.#placements.some((candidate) => candidate.key === placement.key)) {
      this.#entries.delete(placement.key);
    }
  }
}
