/** Free disk space, for the node and for commands that explain why it has stopped. */
import { statfsSync } from 'node:fs';
import { fieldsOf } from '../../protocol/fields-of.ts';

/** Below this, a database cannot grow its write-ahead log. */
const fullBytes = 8 * 2 ** 20;
/** Below this, not even one large message fits. */
const messageBytes = 2 ** 20;
const sqliteFull = 13;

export function freeDiskBytes(folder: string): number | undefined {
  try {
    const { bavail, bsize, files, ffree } = statfsSync(folder);
    // A disk without free inodes is full too. Some file systems count none at all.
    return files > 0 && ffree === 0 ? 0 : bavail * bsize;
  } catch {
    // The folder or its disk is gone.
    return undefined;
  }
}

/** Unlike {@link freeDiskBytes}, it counts the blocks that are reserved for root if this process may use them. */
export function isDiskFull(folder: string): boolean {
  if ((freeDiskBytes(folder) ?? Infinity) >= messageBytes) return false;
  const { blocks, bfree, bavail, bsize, files, ffree } = statfsSync(folder);
  if (files > 0 && ffree === 0) return true;
  // Some file systems report no sizes.
  const isRoot = process.getuid?.() === 0;
  const freeBlocks = isRoot ? bfree : bavail;
  return blocks > 0 && freeBlocks * bsize < messageBytes;
}

export function isDiskFullError(error: unknown): boolean {
  const { code, errcode, cause } = fieldsOf(error);
  return code === 'ENOSPC' || errcode === sqliteFull || (cause !== undefined && isDiskFullError(cause));
}

/** Makes a write that the caller can do without while the disk is full. */
export function unlessDiskFull(write: () => void): void {
  try {
    write();
  } catch (error) {
    if (!isDiskFullError(error)) throw error;
  }
}

/** Names the first of these folders whose disk is full. */
export function describeFullDisk(...folders: readonly string[]): { what: string; todo: string } | undefined {
  const full = folders.find((folder) => (freeDiskBytes(folder) ?? Infinity) < fullBytes);
  if (full === undefined) return undefined;
  return {
    what: `The disk that holds ${full} is full.`,
    todo: 'Free some space. A service that is running then recovers by itself within a minute.',
  };
}
