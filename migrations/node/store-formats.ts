/**
 * Versioning of stored rows. Each bucket has a format number, which is 1 unless the bucket `formats` records another. A
 * release that changes a format adds a migration here. An older release then refuses the store and names the bucket,
 * instead of misreading it.
 */
import { AmpError } from '../../protocol/errors.ts';
import type { Store, StoredRow, StoreValue } from '../../protocol/ports.ts';

const formatsBucket = 'formats';

/** By bucket: the first function turns a row of format 1 into format 2, the next into 3. */
export type Migrations = Readonly<Record<string, readonly ((row: StoredRow) => StoreValue)[]>>;

/** No format has changed since the first release. */
const migrations: Migrations = {};

/** Bring all buckets to this release's formats, in one commit. @throws AmpError AMP-2301 for a newer format. */
export function migrateStore(store: Store, file: string, steps: Migrations = migrations): void {
  const all = (bucket: string) => store.scan(bucket, '', '', Number.MAX_SAFE_INTEGER);
  const stored = new Map(all(formatsBucket).map(({ key, value }) => [key, Number(value)]));
  for (const [bucket, format] of stored) {
    // A stored format that is not a number is unknown too.
    const isKnownFormat = format <= (steps[bucket]?.length ?? 0) + 1;
    if (!isKnownFormat) throw newerFormat(file, bucket, format);
  }
  const writes = Object.entries(steps).flatMap(([bucket, ofBucket]) => {
    const due = ofBucket.slice((stored.get(bucket) ?? 1) - 1);
    if (due.length === 0) return [];
    return [
      ...all(bucket).map(({ key, value: old }) => ({
        bucket,
        key,
        value: due.reduce((value, step) => step({ key, value }), old),
      })),
      { bucket: formatsBucket, key: bucket, value: String(ofBucket.length + 1) },
    ];
  });
  store.commit(writes);
}

export function newerFormat(file: string, bucket: string, format: number): AmpError {
  const what = `${file} holds "${bucket}" in format ${format}, which a newer release wrote. Nothing was changed.`;
  return new AmpError('AMP-2301', what, { file, bucket, format });
}
