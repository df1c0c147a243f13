/** The stored capability records, indexed by key, node and agent, with a digest of each node's public records. */

import type { NodeId } from '../../protocol/brand.ts';
import { compareText } from '../../protocol/bytes.ts';
import { CompactMap } from '../../protocol/collections/compact-map.ts';
import type { Verified } from '../../protocol/signing/signing.ts';
import type { SealedCapability } from '../capability-record.ts';
import { discoveryLimits } from '../limits.ts';
import type { HeldSequence, HeldSequences } from '../sequence-memory.ts';
import { type HeldRecord, type KnownNode, KnownNodes, type RecordGroup } from './known-nodes.ts';

/** How many public records name a node, and the SHA-256 over their sorted hashes. */
export interface SetDigest {
  readonly count: number;
  readonly hash: string;
}

export class RecordTable implements HeldSequences {
  readonly #byAgent = new CompactMap<string, RecordGroup>();
  readonly #nodes: KnownNodes;
  readonly #hashText: (text: string) => string;
  readonly #emptyHash: string;
  #size = 0;
  #privateCount = 0;

  /** `hashText` is SHA-256 in hexadecimal. `nodes` gets the records of each node. */
  constructor(hashText: (text: string) => string, nodes = new KnownNodes()) {
    this.#hashText = hashText;
    this.#nodes = nodes;
    this.#emptyHash = hashText('');
  }

  get size(): number {
    return this.#size;
  }

  /** Number of records with a restricted audience. */
  get privateCount(): number {
    return this.#privateCount;
  }

  /** Returns the record for a {@link capabilityKey}, which is the agent id, a space and the capability name. */
  get(key: string): HeldRecord | undefined {
    return this.find(key.slice(0, key.indexOf(' ')), key);
  }

  /** Like `get`, but faster if the agent is already known. */
  find(agent: string, key: string): HeldRecord | undefined {
    const group = this.#byAgent.get(agent);
    if (group === undefined) return undefined;
    if (group instanceof Map) return group.get(key);
    return group.key === key ? group : undefined;
  }

  sequenceOf(key: string): HeldSequence | undefined {
    const sealed = this.get(key)?.sealed;
    return sealed === undefined ? undefined : sequenceOf(sealed);
  }

  countOfAgent(agent: string): number {
    return sizeOf(this.#byAgent.get(agent));
  }

  /** Whether one more record of this agent and node would exceed a limit. */
  isFullFor({ agent, node }: { readonly agent: string; readonly node: string }): boolean {
    return (
      this.size >= discoveryLimits.recordsMax ||
      this.countOfAgent(agent) >= discoveryLimits.recordsPerAgentMax ||
      this.countOfNode(node) >= discoveryLimits.recordsPerNodeMax
    );
  }

  countOfNode(node: string): number {
    return sizeOf(this.#nodes.get(node)?.records);
  }

  /** Adds a record, or replaces the older version with the same `key`. */
  put(key: string, sealed: Verified<SealedCapability>): HeldRecord {
    const { agent, node } = sealed.body;
    const before = this.find(agent, key);
    if (before !== undefined) this.#remove(before);
    const held: HeldRecord = { key, sealed };
    this.#byAgent.set(agent, withRecord(this.#byAgent.get(agent), held));
    const known = this.#nodes.entryOf(node);
    known.records = withRecord(known.records, held);
    known.recordsHash = undefined;
    this.#size += 1;
    if (!isPublic(held)) this.#privateCount += 1;
    return held;
  }

  delete(key: string): HeldRecord | undefined {
    const held = this.get(key);
    if (held !== undefined) this.#remove(held);
    return held;
  }

  #remove(held: HeldRecord): void {
    const { node, agent } = held.sealed.body;
    const ofAgent = withoutRecord(this.#byAgent.get(agent)!, held);
    if (ofAgent === undefined) this.#byAgent.delete(agent);
    else this.#byAgent.set(agent, ofAgent);
    const known = this.#nodes.get(node)!;
    known.records = withoutRecord(known.records!, held);
    known.recordsHash = undefined;
    this.#nodes.sweep(node, known);
    this.#size -= 1;
    if (!isPublic(held)) this.#privateCount -= 1;
  }

  /** Records of one agent, in the order of their names or of their arrival. */
  ofAgent(agent: string, order?: 'arrival'): readonly HeldRecord[] {
    const records = listOf(this.#byAgent.get(agent));
    return order === 'arrival' ? records : records.sort((a, b) => compareText(a.key, b.key));
  }

  /** Records that name this node, in the order of their hashes. */
  ofNode(node: string): readonly HeldRecord[] {
    return sortedOf(this.#nodes.get(node)?.records);
  }

  /** Returns the digest that a node's heartbeat would carry if it had exactly the public records stored here. */
  digestOf(node: string): SetDigest {
    const known = this.#nodes.get(node);
    return known === undefined ? { count: 0, hash: this.#emptyHash } : this.#digestOf(known);
  }

  /** Hashes of the public records that name this node, sorted. */
  publicIdsOf(node: string): readonly string[] {
    return publicIdsIn(this.#nodes.get(node)?.records);
  }

  /** Whether the digest that a node signed at `atMs` differs from its stored public records, all of which are older. */
  differs(node: string, said: SetDigest, atMs: number): boolean {
    const known = this.#nodes.get(node);
    const records = known?.records;
    if (records === undefined) return said.count !== 0 || said.hash !== this.#emptyHash;
    if (newestAtMs(records) >= atMs) return false;
    const held = this.#digestOf(known!);
    return said.count !== held.count || said.hash !== held.hash;
  }

  /** Returns the sorted keys of the records that have expired at `nowMs`, and the time of the next expiry. */
  expired(nowMs: number): { readonly keys: readonly string[]; readonly nextAtMs: number } {
    const keys: string[] = [];
    let nextAtMs = Number.POSITIVE_INFINITY;
    for (const { key, sealed } of this.values()) {
      const { expiresAt } = sealed.body;
      if (expiresAt <= nowMs) keys.push(key);
      else nextAtMs = Math.min(nextAtMs, expiresAt);
    }
    return { keys: keys.sort(compareText), nextAtMs };
  }

  *values(): IterableIterator<HeldRecord> {
    for (const group of this.#byAgent.values()) {
      if (group instanceof Map) yield* group.values();
      else yield group;
    }
  }

  #digestOf(known: KnownNode): SetDigest {
    known.recordsHash ??= this.#hashText(publicIdsIn(known.records).join('\n'));
    return { count: publicCountOf(known.records), hash: known.recordsHash };
  }
}

function sizeOf(group: RecordGroup | undefined): number {
  if (group === undefined) return 0;
  return group instanceof Map ? group.size : 1;
}

function listOf(group: RecordGroup | undefined): HeldRecord[] {
  if (group === undefined) return [];
  return group instanceof Map ? [...group.values()] : [group];
}

function sortedOf(group: RecordGroup | undefined): readonly HeldRecord[] {
  return listOf(group).sort((a, b) => compareText(a.sealed.id, b.sealed.id));
}

function publicIdsIn(group: RecordGroup | undefined): readonly string[] {
  if (group !== undefined && !(group instanceof Map)) return isPublic(group) ? [group.sealed.id] : [];
  return sortedOf(group)
    .filter(isPublic)
    .map((held) => held.sealed.id);
}

interface GroupSummary {
  readonly publicCount: number;
  /** When the newest record was signed, Unix ms by the node's own clock. */
  readonly newestAtMs: number;
}

/** Every search compares every node's digest, so a group is scanned only after it has changed. */
const summaries = new WeakMap<RecordGroup, GroupSummary>();

function summaryOf(group: Map<string, HeldRecord>): GroupSummary {
  let summary = summaries.get(group);
  if (summary === undefined) {
    const records = listOf(group);
    summary = {
      publicCount: records.filter(isPublic).length,
      newestAtMs: records.reduce((newest, { sealed }) => Math.max(newest, sealed.body.createdAt), -Infinity),
    };
    summaries.set(group, summary);
  }
  return summary;
}

function publicCountOf(group: RecordGroup | undefined): number {
  if (group === undefined) return 0;
  return group instanceof Map ? summaryOf(group).publicCount : Number(isPublic(group));
}

function newestAtMs(group: RecordGroup): number {
  return group instanceof Map ? summaryOf(group).newestAtMs : group.sealed.body.createdAt;
}

function withRecord(group: RecordGroup | undefined, held: HeldRecord): RecordGroup {
  if (group === undefined) return held;
  summaries.delete(group);
  if (group instanceof Map) return group.set(held.key, held);
  return new Map([group, held].map((record) => [record.key, record]));
}

/** `undefined` when none is left. */
function withoutRecord(group: RecordGroup, held: HeldRecord): RecordGroup | undefined {
  if (!(group instanceof Map)) return group === held ? undefined : group;
  summaries.delete(group);
  group.delete(held.key);
  return group.size === 0 ? undefined : group;
}

export function sequenceOf({ body, id }: SealedCapability): HeldSequence {
  return { seq: body.seq, id, expiresAtMs: body.expiresAt };
}

export function isPublic(held: HeldRecord): boolean {
  return held.sealed.body.audience === 'mesh';
}

/** Number of trailing characters hashed for bucketing. The leading ones are the same in every `did:key`. */
const bucketCharacters = 12;

/** Returns which of `count` buckets a name falls into. The result is the same on every node. */
export function bucketOf(node: NodeId | string, count: number): number {
  // FNV-1a, 32 bits: spread, not security.
  let hash = 0x811c9dc5;
  for (let i = Math.max(0, node.length - bucketCharacters); i < node.length; i++) {
    hash = Math.imul(hash ^ node.charCodeAt(i), 0x01000193);
  }
  return (hash >>> 0) % count;
}
