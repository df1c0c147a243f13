/** Reads a node's stored reputation records when it starts. */
import type { Checked } from '../../../protocol/errors.ts';
import type { PeerCore } from '../core/index.ts';

/** Returns the valid records of a bucket, and deletes those that have expired while the node was stopped. */
export function loadRecords<Item>(
  core: PeerCore,
  bucket: string,
  decode: (bytes: Uint8Array) => Checked<Item>,
): Item[] {
  const expired: string[] = [];
  const records = core.store.scan(bucket, '', '', Number.MAX_SAFE_INTEGER).flatMap(({ key, value }) => {
    const read = decode(value as Uint8Array);
    if (read.ok) return [read.value];
    if (read.refusal.code === 'AMP-1602') expired.push(key);
    else core.countIgnored(bucket, read.refusal.code);
    return [];
  });
  // At once, because the exchange with other nodes reads the bucket next.
  if (expired.length > 0) core.store.commit(expired.map((key) => ({ bucket, key, value: null })));
  return records;
}
