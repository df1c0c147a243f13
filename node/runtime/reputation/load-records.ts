/** Reads a node's stored reputation records when it starts. */
import { teamRecordBucket } from '../../../discovery/learning/index.ts';
import type { SealedBytes } from '../../../discovery/sealed.ts';
import { readUtf8, toHex } from '../../../protocol/bytes.ts';
import { walkRows } from '../../../protocol/collections/walk-rows.ts';
import { limits } from '../../../protocol/limits.ts';
import type { StoredRow } from '../../../protocol/ports.ts';
import type { Verified } from '../../../protocol/signing/signing.ts';
import type { PeerCore } from '../core/index.ts';
import { privateKindBucket } from './task-kinds.ts';

export interface LoadComponents {
  readonly core: PeerCore;
  readonly onHeld: (id: string, isHeld: boolean) => void;
}

/**
 * Yields the valid records of a bucket, and deletes those that have expired while the node was stopped. A record was
 * verified before it was stored under its hash, so an equal hash stands for its signatures.
 */
export function* loadRecords<Body extends { readonly mesh: string; readonly at: number }>(
  { core, onHeld }: LoadComponents,
  bucket: string,
  ageMaxMs: number | ((body: Body) => number),
  rows: Iterable<StoredRow> = walkRows(core.store, bucket),
): Generator<Verified<SealedBytes<Body>>> {
  const nowMs = core.clock.nowMs();
  const expired: string[] = [];
  for (const { key: id, value } of rows) {
    const bytes = value as Uint8Array;
    const body = toHex(core.keys.hash(bytes)) === id ? (JSON.parse(readUtf8(bytes)!) as Body) : undefined;
    if (body === undefined) core.countIgnored(bucket, 'AMP-1601');
    else if (body.mesh !== core.mesh) core.countIgnored(bucket, 'AMP-1105');
    else if (body.at > nowMs + limits.clockSkewMs) core.countIgnored(bucket, 'AMP-1012');
    else if (body.at + (typeof ageMaxMs === 'number' ? ageMaxMs : ageMaxMs(body)) <= nowMs) expired.push(id);
    else {
      onHeld(id, true);
      yield { id, bytes, body } as Verified<SealedBytes<Body>>;
    }
  }
  const buckets = bucket === teamRecordBucket ? [bucket, privateKindBucket] : [bucket];
  if (expired.length > 0) {
    core.store.commit(
      buckets.flatMap((bucket) => expired.map((key) => ({ bucket: bucket, key, value: null }))),
    );
  }
}
