/**
 * Anti-entropy for reputation data, so that a late joiner gets the outcome and team records gossiped before it arrived.
 * Records are signed and identified by their hash. Nodes exchange per-bucket digests on connection, and once a minute
 * with the next neighbour. A node that sees a difference lists its ids in those buckets and receives the missing
 * records.
 *
 * Nodes at their limit of records evict different ones, and would fetch them from each other for ever. So such a node
 * asks only for the records that its neighbour has received since it last asked.
 * @see Demers et al. 1987, Epidemic Algorithms for Replicated Database Maintenance
 */

import * as z from 'zod';
import { teamRecordBucket, teamRecordsFull } from '../../../discovery/learning/index.ts';
import { outcomeBucket, reputationDefaults } from '../../../discovery/reputation/index.ts';
import type { NodeId } from '../../../protocol/brand.ts';
import { fromBase64Url, toBase64Url } from '../../../protocol/bytes.ts';
import { evictOldest } from '../../../protocol/collections/bounded.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import { matchReceived } from '../../../protocol/decode.ts';
import { type Checked, refuse } from '../../../protocol/errors.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import type { PeerCore, TimerOwner } from '../core/index.ts';
import { encodePacket } from '../core/index.ts';

/** The storage bucket of each record type. Keys are the records' SHA-256 in hex. */
export const evidenceBuckets = { outcome: outcomeBucket, play: teamRecordBucket } as const;
export type EvidenceSource = keyof typeof evidenceBuckets;

/** Validates and stores a record from another node. Duplicates are accepted. */
export interface EvidenceStore {
  storeEvidence(source: EvidenceSource, bytes: Uint8Array): Checked<unknown>;
}

const bucketCount = 32;
/** Hex digits of a record id used during sync: 48 bits, for at most 100,000 records. */
const shortIdLength = 12;
const heldMax = 4_000;
const recordsMax = 20;
const compareEveryMs = 60_000;
/** Maximum number of records served to one neighbour per minute. */
const servedMax = 2_000;
const fullCounts = { outcome: reputationDefaults.outcomesMax, play: teamRecordsFull };

const shortId = z.string().regex(/^[0-9a-f]{12}$/, 'is not an id of 12 hexadecimal digits');
const bodySchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('digest'),
    source: z.string().max(64),
    buckets: z.array(shortId).length(bucketCount),
  }),
  /** The sender's ids in the buckets that differ. The receiver replies with the records missing from this list. */
  z.strictObject({
    kind: z.literal('held'),
    source: z.string().max(64),
    buckets: z
      .array(
        z
          .int()
          .min(0)
          .max(bucketCount - 1),
      )
      .max(bucketCount),
    ids: z.array(shortId).max(heldMax),
  }),
  /** A full node asks with `since`, gets the ids of the `recent` records, and names those that are `wanted`. */
  z.strictObject({ kind: z.literal('since'), source: z.string().max(64), atMs: z.number() }),
  z.strictObject({
    kind: z.literal('recent'),
    source: z.string().max(64),
    atMs: z.number(),
    ids: z.array(shortId).max(servedMax),
  }),
  z.strictObject({
    kind: z.literal('wanted'),
    source: z.string().max(64),
    ids: z.array(shortId).max(servedMax),
  }),
  z.strictObject({
    kind: z.literal('records'),
    source: z.string().max(64),
    records: z.array(z.string().max(20_000)).max(recordsMax),
  }),
]);
type Body = z.infer<typeof bodySchema>;

/** The ids of one record type, with incrementally updated bucket digests that make comparison cheap. */
interface Held {
  /** Maps short ids to full ids. */
  readonly ids: Map<string, string>;
  /** The short ids of records that this node neither offers nor needs. */
  readonly withheld: Set<string>;
  /** Per bucket: the XOR of the short ids, as two 24-bit numbers. */
  readonly sums: Int32Array;
  /** When the latest records arrived, by short id. Fetched ones are left out, or evicted records would circulate. */
  readonly recent: Map<string, number>;
  /** For each neighbour: the time of its last `recent` reply, by its own clock. */
  readonly cursors: Map<NodeId, number>;
}

export class EvidenceSync implements TimerOwner {
  readonly #core: PeerCore;
  /** State per record type, created with its first record. */
  readonly #held = new CompactMap<string, Held>();
  readonly #served = new CompactMap<NodeId, number>();
  #turn = 0;
  #isFetching = false;

  constructor(core: PeerCore) {
    this.#core = core;
  }

  /** Updates the digests after a record is stored or deleted. */
  noted(source: string, id: string, isHeld: boolean): void {
    const { ids, sums, recent, withheld } = this.#heldOf(source);
    const short = id.slice(0, shortIdLength);
    withheld.delete(short);
    if (ids.has(short) === isHeld) return;
    if (isHeld) ids.set(short, id);
    else ids.delete(short);

    if (!isHeld) recent.delete(short);
    else if (!this.#isFetching) recent.set(short, this.#core.clock.nowMs());
    evictOldest(recent, servedMax);

    const at = 2 * bucketOf(id);
    sums[at] = sums[at]! ^ Number.parseInt(short.slice(0, 6), 16);
    sums[at + 1] = sums[at + 1]! ^ Number.parseInt(short.slice(6), 16);
  }

  /** Stops offering a record, without fetching it again from the neighbours that still do. */
  withhold(source: string, id: string): void {
    this.noted(source, id, false);
    this.#heldOf(source).withheld.add(id.slice(0, shortIdLength));
  }

  #heldOf(source: string): Held {
    const known = this.#held.get(source) ?? {
      ids: new Map(),
      withheld: new Set<string>(),
      sums: new Int32Array(2 * bucketCount),
      recent: new Map(),
      cursors: new Map(),
    };
    this.#held.set(source, known);
    return known;
  }

  greet(node: NodeId): void {
    for (const [source, known] of this.#held) {
      if (known.ids.size > 0) this.#send(node, { kind: 'digest', source, buckets: printSums(known) });
    }
  }

  onPacket(from: NodeId, object: JsonObject, keeper: EvidenceStore): void {
    const read = matchReceived(bodySchema, object);
    if (!read.ok) return this.#core.countIgnored('evidence', read.refusal.code);
    const body = read.value;
    if (!isSource(body.source)) return this.#core.countIgnored('evidence', 'unknown-source');
    const known = this.#heldOf(body.source);
    const { source } = body;
    switch (body.kind) {
      case 'digest':
        return this.#compare(from, body, known);
      case 'held':
        return this.#serve(from, body, known);
      case 'since': {
        const ids = [...known.recent].flatMap(([id, atMs]) => (atMs >= body.atMs ? id : []));
        return this.#send(from, { kind: 'recent', source, atMs: this.#core.clock.nowMs(), ids });
      }
      case 'recent': {
        const ids = body.ids.filter((id) => !known.ids.has(id) && !known.withheld.has(id));
        known.cursors.set(from, body.atMs);
        if (ids.length > 0) this.#send(from, { kind: 'wanted', source, ids });
        return;
      }
      case 'wanted':
        return this.#sendRecords(
          from,
          source,
          body.ids.flatMap((id) => known.ids.get(id) ?? []),
        );
      case 'records':
        return this.#store(source, body.records, keeper);
    }
  }

  #store(source: EvidenceSource, records: readonly string[], keeper: EvidenceStore): void {
    this.#isFetching = true;
    for (const record of records) {
      const bytes = fromBase64Url(record);
      const taken =
        bytes === undefined ? refuse('AMP-1601', 'No base64url.') : keeper.storeEvidence(source, bytes);
      if (!taken.ok) this.#core.countIgnored('evidence', taken.refusal.code);
    }
    this.#isFetching = false;
  }

  #compare(from: NodeId, { source, buckets }: Extract<Body, { kind: 'digest' }>, known: Held): void {
    const sums = printSums(known);
    const different = buckets.flatMap((sum, at) => (sum === sums[at] ? [] : [at]));
    if (different.length === 0) return;
    if (known.ids.size + known.withheld.size >= fullCounts[source as EvidenceSource]) {
      return this.#send(from, { kind: 'since', source, atMs: known.cursors.get(from) ?? 0 });
    }

    const byBucket = sortByBucket([...known.ids.keys(), ...known.withheld]);
    // Send as many whole buckets as fit in one message. The next sync handles the rest.
    const asked: number[] = [];
    const ids: string[] = [];
    for (const at of different) {
      const inBucket = byBucket.get(at) ?? [];
      if (ids.length + inBucket.length > heldMax) break;
      asked.push(at);
      ids.push(...inBucket);
    }
    if (asked.length < different.length) this.#core.countIgnored('evidence', 'compared-in-part');
    this.#send(from, { kind: 'held', source, buckets: asked, ids });
  }

  #serve(from: NodeId, { source, buckets, ids }: Extract<Body, { kind: 'held' }>, known: Held): void {
    const theirs = new Set(ids);
    const byBucket = sortByBucket(known.ids.keys());
    const missing = [...new Set(buckets)].flatMap((at) =>
      (byBucket.get(at) ?? []).flatMap((short) => (theirs.has(short) ? [] : [known.ids.get(short)!])),
    );
    this.#sendRecords(from, source, missing);
  }

  #sendRecords(from: NodeId, source: string, missing: readonly string[]): void {
    const already = this.#served.get(from) ?? 0;
    const allowed = missing.slice(0, Math.max(0, servedMax - already));
    if (allowed.length < missing.length) this.#core.countIgnored('evidence', 'served-in-part');
    this.#served.set(from, already + allowed.length);
    for (let at = 0; at < allowed.length; at += recordsMax) {
      const records = allowed.slice(at, at + recordsMax).flatMap((id) => {
        const bytes = this.#core.store.get(evidenceBuckets[source as EvidenceSource], id);
        return bytes instanceof Uint8Array ? [toBase64Url(bytes)] : [];
      });
      this.#send(from, { kind: 'records', source, records });
    }
  }

  #send(to: NodeId, body: Body): void {
    this.#core.turn.afterCommit(() =>
      this.#core.transport.send(
        to,
        encodePacket({ packet: 'machine', machine: 'evidence', body: { ...body } }),
      ),
    );
  }

  onTimer(): void {
    this.#served.clear();
    const peers = this.#core.fullPeers();
    const next = peers[this.#turn++ % Math.max(1, peers.length)];
    if (next !== undefined) this.greet(next);
    this.#setTimer();
  }

  #setTimer(): void {
    const dueAtMs = this.#core.clock.nowMs() + compareEveryMs;
    this.#core.timers.apply('evidence', { type: 'set-timer', timer: 'compare', dueAtMs }, this);
  }

  start(): void {
    this.#setTimer();
  }
}

function isSource(name: string): name is EvidenceSource {
  return Object.hasOwn(evidenceBuckets, name);
}

/** Short ids by bucket. */
function sortByBucket(ids: Iterable<string>): ReadonlyMap<number, readonly string[]> {
  const sorted = new Map<number, string[]>();
  for (const short of ids) {
    const inBucket = sorted.get(bucketOf(short));
    if (inBucket === undefined) sorted.set(bucketOf(short), [short]);
    else inBucket.push(short);
  }
  return sorted;
}

function bucketOf(id: string): number {
  return Number.parseInt(id.slice(0, 2), 16) % bucketCount;
}

function printSums({ sums }: Held): string[] {
  const print = (part: number) => part.toString(16).padStart(6, '0');
  return Array.from({ length: bucketCount }, (_, at) => print(sums[2 * at]!) + print(sums[2 * at + 1]!));
}
