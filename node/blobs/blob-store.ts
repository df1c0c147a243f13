/**
 * The node's content-addressed file store, keyed by SHA-256. A blob is written to a partial file and renamed once its
 * hash matches, so it is either complete or absent. Interrupted uploads can be resumed.
 */
import { createHash, type Hash } from 'node:crypto';
import {
  closeSync,
  createReadStream,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
} from 'node:fs';
import { copyFile, type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { BoundedMap } from '../../protocol/collections/bounded.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { countPassed } from './collect-buffers.ts';

export interface BlobStoreInit {
  readonly folder: string;
  /** Maximum total size of all blobs, including partial ones. @default 8 GiB */
  readonly bytesMax?: number | undefined;
  /** Partial files that have been idle for this long are removed at the next start. @default 24 h */
  readonly partialLifeMs?: number;
  /** Returns the disk space available to uploads. @default free space minus 256 MiB, or minus 5% of a small disk */
  readonly freeBytes?: () => number;
}

interface Upload {
  readonly sha256: string;
  readonly path: string;
  /** True if the upload writes the blob's main partial file, which later uploads can resume. */
  readonly isShared: boolean;
}

export interface BlobStore {
  /** Size in bytes, or `undefined` when the blob is not here. */
  size(sha256: string): number | undefined;
  /** Returns how many bytes of an interrupted upload are stored. */
  partialSize(sha256: string): number;
  /** Bytes from `start` to `end`, both included. */
  read(sha256: string, start?: number, end?: number): Readable;
  /**
   * Writes a blob's bytes, starting at `offset`. Resolves when the blob is complete.
   * @throws AmpError AMP-1330 on a hash mismatch, AMP-1331 if over quota, AMP-1332 for a wrong offset.
   */
  write(sha256: string, offset: number, bytes: AsyncIterable<Uint8Array>, bytesMax?: number): Promise<number>;
  /** Returns up to `length` bytes from the blob's start as text, which is empty if the blob is not here. */
  readStart(sha256: string, length: number): string;
  remove(sha256: string): void;
  /** The number of blobs removed since the start. */
  readonly removedCount: number;
  readonly usedBytes: number;
  /** Returns the remaining capacity, limited by both the setting and the free disk space. */
  capacityBytes(): number;
  /** Removes the partial files that no upload is writing to. */
  removeIdle(): void;
  /** Removes unneeded blobs stored before `beforeMs` (Unix ms), and returns how many. */
  removeOlder(beforeMs: number, isNeeded: (sha256: string) => boolean): number;
}

export const sha256Pattern = /^[0-9a-f]{64}$/;

/** Returns its argument. @throws AmpError AMP-1333 */
export function checkSha256(sha256: string): string {
  if (!sha256Pattern.test(sha256)) {
    throw new AmpError('AMP-1333', `"${sha256.slice(0, 80)}" is not a SHA-256 in lower-case hexadecimal.`);
  }
  return sha256;
}

/** Number of interrupted uploads whose hash state is cached, so that resuming need not reread the file. */
const hashesKeptMax = 64;
/** An upload rechecks the free disk space after this many bytes. */
const checkBytes = 4 * 1024 * 1024;
const reservedBytesMax = 256 * 1024 * 1024;

export function createBlobStore(init: BlobStoreInit): BlobStore {
  const bytesMax = init.bytesMax ?? 8 * 2 ** 30;
  const freeBytes = init.freeBytes ?? (() => freeBytesOf(init.folder));
  mkdirSync(init.folder, { recursive: true, mode: 0o700 });
  const partialLifeMs = init.partialLifeMs ?? 24 * 3_600_000;
  removeStale(init.folder, freeBytes() > 0 ? partialLifeMs : Number.NEGATIVE_INFINITY);
  let usedBytes = readdirSync(init.folder).reduce(
    (sum, name) => sum + statSync(join(init.folder, name)).size,
    0,
  );
  const pathOf = (sha256: string): string => join(init.folder, checkSha256(sha256));
  const partialOf = (sha256: string): string => `${pathOf(sha256)}.partial`;
  /** The files that uploads are currently writing. */
  const writing = new Set<string>();
  let fileCount = 0;
  let removedCount = 0;
  /** Cached hash states of partial files. After a restart the file is reread instead. */
  const hashes = new BoundedMap<string, { readonly hash: Hash; readonly at: number }>(hashesKeptMax);

  function size(sha256: string): number | undefined {
    const path = pathOf(sha256);
    return existsSync(path) ? statSync(path).size : undefined;
  }

  const partialSize = (sha256: string): number => statSizeOf(partialOf(sha256));

  async function write(
    sha256: string,
    offset: number,
    bytes: AsyncIterable<Uint8Array>,
    blobBytesMax = bytesMax,
  ): Promise<number> {
    const known = size(sha256);
    if (known !== undefined) return known;
    const have = partialSize(sha256);
    if (offset > have) {
      throw new AmpError(
        'AMP-1332',
        `The upload starts at byte ${offset}, but this node has received only ${have} bytes.`,
        {
          have,
        },
      );
    }
    // A concurrent upload of the same blob gets its own file, so that it never waits for a stalled sender.
    const shared = partialOf(sha256);
    const path = writing.has(shared) ? `${pathOf(sha256)}.${++fileCount}.partial` : shared;
    writing.add(path);
    try {
      return await append({ sha256, path, isShared: path === shared }, offset, bytes, blobBytesMax);
    } finally {
      writing.delete(path);
    }
  }

  async function append(
    upload: Upload,
    offset: number,
    bytes: AsyncIterable<Uint8Array>,
    blobBytesMax: number,
  ): Promise<number> {
    const { sha256, path } = upload;
    const { hash, file } = await openAt(upload, offset);
    let at = offset;
    let checkedAt = Number.NEGATIVE_INFINITY;
    try {
      for await (const chunk of bytes) {
        if (at + chunk.length > blobBytesMax) {
          throw doesNotFit(`${blobBytesMax} bytes are allowed`, blobBytesMax);
        }
        const isLookDue = at - checkedAt >= checkBytes;
        const why = findShortage(chunk.length, isLookDue);
        if (why !== undefined) removeIdle();
        if (why !== undefined && findShortage(chunk.length, isLookDue) !== undefined) {
          throw doesNotFit(why, blobBytesMax);
        }
        if (isLookDue) checkedAt = at;
        // `FileHandle.write` may write only part of the chunk.
        for (let done = 0; done < chunk.length;) {
          done += (await file.write(chunk, done, chunk.length - done, at + done)).bytesWritten;
        }
        hash.update(chunk);
        at += chunk.length;
        usedBytes += chunk.length;
        countPassed(chunk.length);
      }
      await file.sync();
    } catch (error) {
      const isFull = (error as NodeJS.ErrnoException).code === 'ENOSPC';
      const isLost = isFull || isErrorNamed(error, 'blob-too-large');
      await leave(upload, isLost ? undefined : hash, at);
      throw isFull ? doesNotFit('the disk is full', blobBytesMax) : error;
    } finally {
      await file.close();
    }
    const found = hash.digest('hex');
    if (found !== sha256 || size(sha256) !== undefined) {
      await rm(path, { force: true });
      usedBytes -= at;
    } else renameSync(path, pathOf(sha256));
    if (found !== sha256) {
      throw new AmpError(
        'AMP-1330',
        `The content has the SHA-256 ${found}, which is not the expected hash.`,
        { found },
      );
    }
    return at;
  }

  function findShortage(bytes: number, isLookDue: boolean): string | undefined {
    if (usedBytes + bytes > bytesMax) return `the files here take ${usedBytes} bytes of ${bytesMax}`;
    return isLookDue && freeBytes() < bytes + checkBytes ? 'the disk is nearly full' : undefined;
  }

  /**
   * Opens the partial file truncated to `offset` bytes, and returns it with the hash state of the bytes that it
   * keeps.
   */
  async function openAt(
    { sha256, path, isShared }: Upload,
    offset: number,
  ): Promise<{ readonly hash: Hash; readonly file: FileHandle }> {
    const before = statSizeOf(path);
    if (!isShared && offset > 0) await copyFile(partialOf(sha256), path);
    const hash = isShared ? await hashUpTo(sha256, offset) : await readHash(path, offset);
    const file = await open(path, offset > 0 ? 'r+' : 'w', 0o600);
    if (offset > 0) await file.truncate(offset);
    usedBytes += offset - before;
    return { hash, file };
  }

  /** Cleans up after an interrupted upload. The longest partial file is retained for resuming. */
  async function leave(
    { sha256, path, isShared }: Upload,
    hash: Hash | undefined,
    at: number,
  ): Promise<void> {
    const shared = partialOf(sha256);
    const isLonger = isShared || (!writing.has(shared) && at > partialSize(sha256));
    if (hash === undefined || !isLonger) {
      await rm(path, { force: true });
      usedBytes -= at;
      return;
    }
    if (!isShared) {
      usedBytes -= partialSize(sha256);
      renameSync(path, shared);
    }
    keepHash(sha256, hash, at);
  }

  /** Deletes idle partial files to free space for current uploads. */
  function removeIdle(): void {
    for (const name of readdirSync(init.folder)) {
      const path = join(init.folder, name);
      if (!name.endsWith('.partial') || writing.has(path)) continue;
      usedBytes -= statSizeOf(path);
      rmSync(path);
      hashes.delete(name.slice(0, 64));
    }
  }

  /** Returns the hash state of the first `offset` bytes, from the cache or by rereading the file. */
  async function hashUpTo(sha256: string, offset: number): Promise<Hash> {
    const known = hashes.get(sha256);
    hashes.delete(sha256);
    if (known?.at === offset) return known.hash;
    return readHash(partialOf(sha256), offset);
  }

  function keepHash(sha256: string, hash: Hash, at: number): void {
    hashes.set(sha256, { hash, at });
  }

  function readStart(sha256: string, length: number): string {
    if (size(sha256) === undefined) return '';

    const bytes = Buffer.allocUnsafe(length);
    const file = openSync(pathOf(sha256), 'r');
    try {
      return bytes.toString('utf8', 0, readSync(file, bytes));
    } finally {
      closeSync(file);
    }
  }

  function remove(sha256: string): void {
    const bytes = statSizeOf(pathOf(sha256));
    rmSync(pathOf(sha256), { force: true });
    usedBytes -= bytes;
    removedCount += 1;
  }

  return {
    readStart,
    remove,
    get removedCount() {
      return removedCount;
    },
    size,
    partialSize,
    read: (sha256, start, end) =>
      createReadStream(pathOf(sha256), {
        ...(start === undefined ? {} : { start }),
        ...(end === undefined ? {} : { end }),
      }),
    write,
    capacityBytes: () => Math.min(bytesMax - usedBytes, freeBytes()),
    removeIdle,
    removeOlder(beforeMs, isNeeded) {
      const whole =
        beforeMs <= 0
          ? []
          : readdirSync(init.folder).filter((name) => sha256Pattern.test(name) && !isNeeded(name));
      const old = whole.filter((name) => statSync(pathOf(name)).mtimeMs < beforeMs);
      old.forEach(remove);
      return old.length;
    },
    get usedBytes() {
      return usedBytes;
    },
  };
}

async function readHash(path: string, offset: number): Promise<Hash> {
  const hash = createHash('sha256');
  if (offset > 0) {
    for await (const chunk of createReadStream(path, { end: offset - 1 })) {
      hash.update(chunk as Buffer);
      countPassed((chunk as Buffer).length);
    }
  }
  return hash;
}

function doesNotFit(why: string, bytesMax: number): AmpError {
  return new AmpError('AMP-1331', `The blob does not fit: ${why}.`, { bytesMax });
}

function statSizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}

/** Returns the disk space available to uploads. The rest is reserved for the store, without which the node stops. */
function freeBytesOf(folder: string): number {
  const { bavail, blocks, bsize } = statfsSync(folder);
  return bavail * bsize - Math.min(reservedBytesMax, (blocks * bsize) / 20);
}

function removeStale(folder: string, lifeMs: number): void {
  for (const name of readdirSync(folder)) {
    const path = join(folder, name);
    if (name.endsWith('.partial') && Date.now() - statSync(path).mtimeMs > lifeMs) rmSync(path);
  }
}
