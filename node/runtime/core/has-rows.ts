/** Returns whether a bucket has stored rows. Used at startup to skip creating services that have no state. */
import type { Store } from '../../../protocol/ports.ts';

export function hasRows(store: Store, bucket: string): boolean {
  return store.scan(bucket, '', '', 1).length > 0;
}
