/**
 * Brings a neighbour's tokens, admissions and names up to date: `digest` → `buckets` → the records of the buckets that
 * differ. Both ends greet, and each only pushes. Equal sets cost one small packet each way, in a mesh of any size.
 */
import * as z from 'zod';
import { BucketDigests } from '../../../discovery/gossip/bucket-digests.ts';
import { syncBucketCount } from '../../../discovery/index-messages.ts';
import type { NodeId } from '../../../protocol/brand.ts';
import { toHex, utf8 } from '../../../protocol/bytes.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import type { Keys } from '../../../protocol/ports.ts';

export interface SignedRecord {
  readonly sig: string;
}

export interface RecordSyncComponents {
  readonly hash: Keys['hash'];
  listRecords(): readonly SignedRecord[];
  /** Grows whenever `listRecords` changes. */
  countChanges(): number;
  sendRecords(node: NodeId, isWanted: (record: SignedRecord) => boolean): void;
  send(node: NodeId, body: Record<string, unknown>): void;
}

interface Summary {
  readonly changeCount: number;
  readonly buckets: BucketDigests<string>;
  readonly digest: string;
}

/** So few records cost less than a connection's handshake, and arrive a round trip sooner without a digest. */
const fewRecordsMax = 16;
const greetingCall = 'greeting';
const bucketsSchema = z.array(z.string().max(64)).length(syncBucketCount);

export class RecordSync {
  readonly #parts: RecordSyncComponents;
  #summary: Summary | undefined;
  #hasMany = false;

  constructor(parts: RecordSyncComponents) {
    this.#parts = parts;
  }

  greet(node: NodeId): void {
    this.#hasMany ||= this.#parts.listRecords().length > fewRecordsMax;
    if (this.#hasMany) this.#parts.send(node, { digest: this.#summarise().digest, call: greetingCall });
    else this.#parts.sendRecords(node, () => true);
  }

  /** Returns false for a packet that is no part of a greeting. */
  receive(from: NodeId, { digest, buckets, answers }: JsonObject): boolean {
    if (typeof digest === 'string') {
      const own = this.#summarise();
      if (digest !== own.digest) this.#parts.send(from, { buckets: own.buckets.list() });
      return true;
    }

    if (answers === greetingCall) {
      this.#parts.sendRecords(from, () => true);
      return true;
    }

    const theirs = buckets === undefined ? undefined : bucketsSchema.safeParse(buckets).data;
    if (theirs === undefined) return false;
    const different = new Set(this.#summarise().buckets.namesWhereDifferent(theirs));
    this.#parts.sendRecords(from, ({ sig }) => different.has(sig));
    return true;
  }

  #summarise(): Summary {
    const { hash, listRecords, countChanges } = this.#parts;
    const changeCount = countChanges();
    if (this.#summary?.changeCount === changeCount) return this.#summary;

    const signatures = listRecords().map(({ sig }) => sig);
    const buckets = new BucketDigests<string>({
      hash,
      eachName: (visit) => signatures.forEach(visit),
      describe: (signature) => signature,
    });
    for (const signature of signatures) buckets.changed(signature);

    const digest = toHex(hash(utf8(buckets.list().join())).subarray(0, 16));
    this.#summary = { changeCount, buckets, digest };
    return this.#summary;
  }
}
