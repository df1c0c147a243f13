/** After a restore from a backup, other nodes may have later frames of the epochs that this node wrote. */
import { writerBucket } from '../../../../crdt/replica/index.ts';
import type { Store } from '../../../../protocol/ports.ts';

const bucket = 'graph-restore-1';

/** Records a restore. It also ends the open epochs, because a second frame at a used position would be a fork. */
export function markGraphRestored(store: Store, atMs: number): void {
  const open = store.scan(writerBucket, '', '', Number.MAX_SAFE_INTEGER);
  store.commit([
    ...open.map(({ key }) => ({ bucket: writerBucket, key, value: null })),
    { bucket, key: 'at', value: String(atMs) },
  ]);
}

/** The time of the last restore, or 0. */
export function readRestoreTime(store: Pick<Store, 'get'>): number {
  return Number(store.get(bucket, 'at') ?? 0);
}
