/** Reads a bucket of any size in bounded memory. */
import type { Store, StoredRow } from '../ports.ts';

/** Heuristic: few enough rows to be collected while they are young. */
const pageRows = 128;

/** Yields the rows with `fromKey <= key < toKey` in key order. Empty strings mean no bound. */
export function* walkRows(
  store: Pick<Store, 'scan'>,
  bucket: string,
  fromKey = '',
  toKey = '',
): Generator<StoredRow> {
  for (let from = fromKey; ;) {
    const rows = store.scan(bucket, from, toKey, pageRows);
    yield* rows;
    if (rows.length < pageRows) return;
    from = `${rows.at(-1)!.key}\0`;
  }
}
