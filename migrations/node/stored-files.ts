/** Up to release 0.12.0, a node kept no record of its files. This migration guards those of its stored jobs and deployments. */

import { fileUsesBucket } from '../../node/blobs/file-uses.ts';
import type { Store } from '../../protocol/ports.ts';
import { rowPrefixes } from '../../protocol/queue/queue-rows.ts';
import { deploymentsQueue } from '../../protocol/queue/requests.ts';
import { fileRowPrefix, keeperBuckets, keyBeyond } from '../../protocol/raft/index.ts';

const done = { bucket: 'file-uses-format', key: 'version', value: '1' };

export function guardStoredFiles(store: Store, atMs: number): void {
  if (store.isFull || store.get(done.bucket, done.key) !== undefined) return;

  const attached = store
    .scan('job-heads', '', '', Number.MAX_SAFE_INTEGER)
    .flatMap(({ value }) => (JSON.parse(String(value)) as { files?: { sha256: string }[] }).files ?? [])
    .map(({ sha256 }) => sha256);
  const bundles = store
    .scan(keeperBuckets.rows, fileRowPrefix, keyBeyond(fileRowPrefix), Number.MAX_SAFE_INTEGER)
    .filter(({ key }) => key.includes(`/${rowPrefixes.payload}${deploymentsQueue}`))
    .map(({ key }) => key.split('/')[1]!);

  const value = JSON.stringify({ isGuarded: true, atMs });
  store.commit([...[...attached, ...bundles].map((key) => ({ bucket: fileUsesBucket, key, value })), done]);
}
