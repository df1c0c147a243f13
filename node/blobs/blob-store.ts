/**
 * Content-addressed files of this node: named by their SHA-256, written to a partial file and renamed when the
 * hash is right, so that a blob is whole or absent; an interrupted upload goes on where it stopped.
 */
import { createHash, type Hash } from 'node:crypto';
import {
  createReadStream,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
} from 'node:fs';
import { copyFile, type FileHandle, open, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { AmpError } from '../../protocol/errors.ts';
import { countPassed } from './collect-buffers.ts';

export interface BlobStoreInit {
  readonly folder: string;
  /** All blobs together, half-written ones too. @default 8 GiB */
  readonly bytesMax?: number | undefined;
  /** Half-written files that nobody went on with for this long are removed at the next start. @default 24 h */
  readonly partialLifeMs?: number;
  /** Bytes that uploads may still take of the disk. @default all but 256 MiB, or a twentieth of a small disk */
  readonly freeBytes?: () => number;
}

interface Upload {
  readonly sha256: string;
  readonly path: string;
  /** Whether it writes the beginning that others see and go on with. */
  readonly isShared: boolean;
}

export interface BlobStore {
  /** Size in bytes, or `undefined` when the blob is not here. */
  size(sha256: string): number | undefined;
  /** How much of an interrupted upload is here. */
  partialSize(sha256: string): number;
  /** Bytes from `start` to `end`, both included. */
  read(sha256: string, start?: number, end?: number): Readable;
  /**
   * Take in bytes that follow the first `offset` ones. Resolves when the blob is whole.
   * @throws AmpError AMP-1330 when the hash is another, AMP-1331 over quota, AMP-1332 at a wrong offset.
   */
  write(sha256: string, offset: number, bytes: AsyncIterable<Uint8Array>, bytesMax?: number): Promise<number>;
  readonly usedBytes: number;
  /** What still fits, by the setting and by the disk. */
  capacityBytes(): number;
  /** Remove the beginnings that nobody writes to just now. */
  removeIdle(): void;
  /** Remove the blobs that came before this moment, Unix ms, and are not needed; answers how many. */
  removeOlder(beforeMs: number, isNeeded: (sha256: string) => boolean): number;
}

export const sha256Pattern = /^[0-9a-f]{64}$/;

/** Interrupted writes whose hash so far is kept, so that going on does not read the file again. */
const hashesKeptMax = 64;
/** How often an upload looks at the disk. */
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
  const pathOf = (sha256: string): string => {
    if (!sha256Pattern.test(sha256))
      throw new AmpError('AMP-1333', `"${sha256.slice(0, 80)}" is no SHA-256 in lower-case hexadecimal.`);
    return join(init.folder, sha256);
  };
  const partialOf = (sha256: string): string => `${pathOf(sha256)}.partial`;
  /** The files that uploads write to just now. */
  const writing = new Set<string>();
  let fileCount = 0;
  /** After a restart the file itself is read once instead. */
  const hashes = new Map<string, { readonly hash: Hash; readonly at: number }>();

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
    if (offset > have)
      throw new AmpError('AMP-1332', `The upload starts at ${offset}, but only ${have} bytes are here.`, {
        have,
      });
    // Who sends the same at the same time gets a file of its own: nobody waits for a sender that fell silent.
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
        if (at + chunk.length > blobBytesMax)
          throw doesNotFit(`${blobBytesMax} bytes are allowed`, blobBytesMax);
        const isLookDue = at - checkedAt >= checkBytes;
        const why = findShortage(chunk.length, isLookDue);
        if (why !== undefined) removeIdle();
        if (why !== undefined && findShortage(chunk.length, isLookDue) !== undefined)
          throw doesNotFit(why, blobBytesMax);
        if (isLookDue) checkedAt = at;
        // The file's own `write` may take a part only.
        for (let done = 0; done < chunk.length; )
          done += (await file.write(chunk, done, chunk.length - done, at + done)).bytesWritten;
        hash.update(chunk);
        at += chunk.length;
        usedBytes += chunk.length;
        countPassed(chunk.length);
      }
      await file.sync();
    } catch (error) {
      const isFull = (error as NodeJS.ErrnoException).code === 'ENOSPC';
      const isLost = isFull || (error instanceof AmpError && error.code === 'AMP-1331');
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
    if (found !== sha256) throw new AmpError('AMP-1330', `The bytes hash to ${found}.`, { found });
    return (await stat(pathOf(sha256))).size;
  }

  function findShortage(bytes: number, isLookDue: boolean): string | undefined {
    if (usedBytes + bytes > bytesMax) return `the files here take ${usedBytes} bytes of ${bytesMax}`;
    return isLookDue && freeBytes() < bytes + checkBytes ? 'the disk is nearly full' : undefined;
  }

  /** A file that holds the first `offset` bytes, and their hash. */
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

  /** An upload ended early: the longest beginning stays, to be gone on with. */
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

  /** Beginnings that nobody goes on with give way to what comes now. */
  function removeIdle(): void {
    for (const name of readdirSync(init.folder)) {
      const path = join(init.folder, name);
      if (!name.endsWith('.partial') || writing.has(path)) continue;
      usedBytes -= statSizeOf(path);
      rmSync(path);
      hashes.delete(name.slice(0, 64));
    }
  }

  /** The hash of the first `offset` bytes: the one at which the last attempt stopped, or read again. */
  async function hashUpTo(sha256: string, offset: number): Promise<Hash> {
    const known = hashes.get(sha256);
    hashes.delete(sha256);
    if (known?.at === offset) return known.hash;
    return readHash(partialOf(sha256), offset);
  }

  function keepHash(sha256: string, hash: Hash, at: number): void {
    hashes.set(sha256, { hash, at });
    if (hashes.size > hashesKeptMax) hashes.delete(hashes.keys().next().value!);
  }

  return {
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
      const old = whole.map(pathOf).filter((path) => statSync(path).mtimeMs < beforeMs);
      for (const path of old) {
        usedBytes -= statSizeOf(path);
        rmSync(path);
      }
      return old.length;
    },
    get usedBytes() {
      return usedBytes;
    },
  };
}

async function readHash(path: string, offset: number): Promise<Hash> {
  const hash = createHash('sha256');
  if (offset > 0)
    for await (const chunk of createReadStream(path, { end: offset - 1 })) {
      hash.update(chunk as Buffer);
      countPassed((chunk as Buffer).length);
    }
  return hash;
}

function doesNotFit(why: string, bytesMax: number): AmpError {
  return new AmpError('AMP-1331', `The blob does not fit: ${why}.`, { bytesMax });
}

function statSizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}

/** What uploads may take of the disk: the node needs the rest for its own records, without which it stops. */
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
