/**
 * Per-token disk quotas for blobs. A token may use three quarters of the space that others leave. Operators have no
 * quota.
 */
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import type { Store } from '../../protocol/ports.ts';
import type { BlobStore } from '../blobs/blob-store.ts';
import type { ValueStore, ValueUpload } from '../blobs/value-store.ts';
import { type Access, hasRight } from '../permissions/index.ts';
import type { QuotaWatch } from './quota-watch.ts';

/** Returns the `write` of the blob store and of the value store, with the quota of this token applied. */
export type BlobShares = (
  access: Access,
  address: string,
) => Pick<BlobStore, 'write'> & {
  writeValue(
    upload: Omit<ValueUpload, 'holder' | 'offset'>,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void>;
};

/** The name under which a token's files and values are counted. */
export const holderOf = (access: Access): string => access.hash ?? access.name;

/** Records which token stored which blob. Keys are `<token> <SHA-256>`, and values are the row format version. */
const bucket = 'blob-senders';
const heldPerLeft = 3;
/** The minimum disk usage charged for one file. */
const blockBytes = 4_096;
/** Interval for recounting the files of a token that is over quota, since some may have been deleted. */
const recountMs = 60_000;

/** Deletes the records of the blobs that are gone. */
export function forgetDeletedBlobs({
  blobs,
  store,
}: {
  readonly blobs: BlobStore;
  readonly store: Store;
}): void {
  const rows = store.scan(bucket, '', '', Number.MAX_SAFE_INTEGER);
  const gone = rows.filter(({ key }) => blobs.size(key.slice(-64)) === undefined);
  store.commit(gone.map(({ key }) => ({ bucket, key, value: null })));
}

export function createBlobShares({
  blobs,
  values,
  store,
  quotas,
}: {
  readonly blobs: BlobStore;
  readonly values: ValueStore;
  readonly store: Store;
  readonly quotas: QuotaWatch;
}): BlobShares {
  const shares = new Map<
    string,
    { kept: number; coming: number; countedAtMs: number; removedCount?: number }
  >();

  function countKept(holder: string): number {
    const files = store
      .scan(bucket, `${holder} `, `${holder}!`, Number.MAX_SAFE_INTEGER)
      .map(({ key }) => ({ key, size: blobs.size(key.slice(-64)) }));
    const gone = files.filter(({ size }) => size === undefined);
    if (gone.length > 0) store.commit(gone.map(({ key }) => ({ bucket, key, value: null })));
    return files.reduce((sum, { size }) => sum + (size === undefined ? 0 : Math.max(size, blockBytes)), 0);
  }

  async function write(
    access: Access,
    ...[sha256, offset, bytes, bytesMax]: Parameters<BlobStore['write']>
  ): Promise<number> {
    if (hasRight(access, 'operate') || blobs.size(sha256) !== undefined) {
      return blobs.write(sha256, offset, bytes, bytesMax);
    }
    const holder = holderOf(access);
    const share = shares.get(holder) ?? { kept: countKept(holder), coming: 0, countedAtMs: Date.now() };
    shares.set(holder, share);
    let taken = 0;
    function charge(length: number): void {
      taken += length;
      share.coming += length;
      const fits = () => share.kept + share.coming <= heldPerLeft * blobs.capacityBytes();
      if (fits()) return;
      if (Date.now() - share.countedAtMs > recountMs || (share.removedCount ?? 0) < blobs.removedCount) {
        Object.assign(share, {
          kept: countKept(holder),
          countedAtMs: Date.now(),
          removedCount: blobs.removedCount,
        });
      }
      blobs.removeIdle();
      if (fits()) return;
      const what = `The token "${access.name}" has used up its quota for files, which depends on the free disk space and on \`blobStoreBytesMax\`.`;
      throw new AmpError('AMP-1331', what, { heldBytes: share.kept });
    }
    async function* counted(): AsyncGenerator<Uint8Array> {
      charge(offset);
      for await (const chunk of takeTurns(access, bytes)) {
        charge(chunk.length);
        yield chunk;
      }
    }
    try {
      const size = await blobs.write(sha256, offset, counted(), bytesMax);
      share.kept += Math.max(size, blockBytes);
      store.commit([{ bucket, key: `${holder} ${sha256}`, value: '1' }]);
      return size;
    } finally {
      share.coming -= taken;
    }
  }

  async function* takeTurns(access: Access, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      await quotas.lanes.turnOf(access);
      yield chunk;
    }
  }

  return (access, address) => {
    function report(error: unknown): never {
      if (isErrorNamed(error, 'blob-too-large')) quotas.report('files', { address }, access);
      throw error;
    }

    return {
      write: (...upload) => write(access, ...upload).catch(report),
      writeValue: (upload, chunks) =>
        values
          .write({ ...upload, offset: 0, holder: holderOf(access) }, takeTurns(access, chunks))
          .catch(report),
    };
  };
}
