/** Frees the files of replaced states and of deleted runs, and removes erased keys from this node's log and database. */

import { isEarlierStateFile } from '../../migrations/node/state-files.ts';
import { singleUseMark } from '../../protocol/calls/index.ts';
import { erasureKey, keeperBuckets, scrubbedKey } from '../../protocol/raft/index.ts';
import type { SqliteStore } from '../adapters/sqlite-store.ts';
import { type BlobStore, sha256Pattern } from '../blobs/blob-store.ts';
import { forgetDeletedBlobs } from '../quotas/index.ts';
import { fileGraceMs } from '../runtime/replication/index.ts';
import { openRunFiles, type RunFilesParts } from './run-files.ts';

export interface StateCleanupParts extends RunFilesParts {
  readonly store: SqliteStore;
  /** @throws AmpError AMP-2304 */
  readonly requireDiskSpace: (bytes: number) => void;
}

/** An erasure can arrive in the log, in a snapshot or before an upgrade, so the node polls for its row. */
const lookMs = 2_000;
/** Rewriting the database blocks the node, so it may take only this share of the time. */
const scrubShare = 0.05;
/** An entry stays in the log for this long, and at most twice as long. A keeper that was away longer gets a snapshot. */
const loggedMs = 3_600_000;
const otherFilesMax = 100_000;

export function startStateCleanup(parts: StateCleanupParts) {
  const { clock, store, peer, blobs, requireDiskSpace } = parts;
  const runFiles = openRunFiles(parts);
  const { keeping } = peer;
  const { files } = keeping.keyed;
  /** The files of the last sweep that are known to belong to no state queue. */
  let otherFiles = new Set<string>();
  /** The erasure that the previous look found. Its entry stays in the log until now, for the other keepers. */
  let due: { readonly erasure: string; readonly index: number } | undefined;
  let sweepAtMs = clock.nowMs() + fileGraceMs;
  let sweptAtCount = 0;
  /** The entries up to `index` are deleted at `atMs`. */
  let expiry = { index: 0, atMs: 0 };

  files.onReleased = (sha256) => reportErrors(() => release(sha256));
  files.onRunReleased = (sha256) => reportErrors(() => runFiles.release(sha256));
  lookLater(lookMs);

  function reportErrors(chore: () => void): void {
    try {
      chore();
    } catch (error) {
      report(error);
    }
  }

  function report(error: unknown): void {
    peer.events.note({ kind: 'upkeep', chore: 'states', problem: String(error) });
  }

  /** A file without the mark waits for a sweep, because a later state may have the same content. */
  function release(sha256: string): void {
    if (!sha256Pattern.test(sha256) || !isSingleUseFile(blobs, sha256) || keeping.needsFile(sha256)) return;
    blobs.remove(sha256);
    keeping.made?.deleteStoredFile(sha256)?.catch(report);
  }

  function isNeeded(sha256: string, knownFiles: ReadonlySet<string>): boolean {
    if (!knownFiles.has(sha256)) {
      if (files.isPending(sha256) || keeping.needsFile(sha256)) return true;
      if (isSingleUseFile(blobs, sha256) || isEarlierStateFile(blobs, sha256)) return false;
    }

    if (otherFiles.size < otherFilesMax) otherFiles.add(sha256);
    return true;
  }

  function removeUnneeded(): number {
    const knownFiles = otherFiles;
    otherFiles = new Set();
    return blobs.removeOlder(clock.nowMs() - fileGraceMs, (sha256) => isNeeded(sha256, knownFiles));
  }

  /** Deletes the files of state queues and runs that no row names. Returns their number. */
  function sweep(): number {
    sweepAtMs = clock.nowMs() + fileGraceMs;
    const count = runFiles.sweep() + (keeping.maySweepStates ? removeUnneeded() : 0);

    if (blobs.removedCount > sweptAtCount) forgetDeletedBlobs({ blobs, store });
    sweptAtCount = blobs.removedCount;
    return count;
  }

  function scrub({ erasure, index }: NonNullable<typeof due>): void {
    keeping.made!.trimLog(index);
    blobs.removeIdle();
    sweep();
    requireDiskSpace(2 * store.bytes());
    store.compact();
    store.commit([{ bucket: keeperBuckets.state, key: scrubbedKey, value: erasure }]);
    peer.events.note({ kind: 'upkeep', chore: 'erasure' });
  }

  /** The log has copies of values whose rows have expired. In a quiet mesh, no newer entries would replace them. */
  function expireEntries(folded: number): void {
    if (expiry.index > 0) keeping.made!.trimLog(expiry.index);
    expiry = { index: folded, atMs: clock.nowMs() + loggedMs };
  }

  function look(): void {
    if (keeping.made?.isStopped !== false) return;
    if (clock.nowMs() >= sweepAtMs) sweep();

    // A snapshot that is being installed has not replaced all rows yet.
    const { disk } = keeping.made.machine;
    if (disk.state.copiedTo) return;
    if (due !== undefined) scrub(due);
    if (clock.nowMs() >= expiry.atMs) expireEntries(disk.folded);

    const erasure = disk.getRow(erasureKey) ?? '0';
    const isScrubbed = erasure === (store.get(keeperBuckets.state, scrubbedKey) ?? '0');
    due = isScrubbed ? undefined : { erasure, index: disk.folded };
  }

  function lookLater(delayMs: number): void {
    clock.setTimer(clock.nowMs() + delayMs, () => {
      const startedAtMs = clock.nowMs();
      try {
        look();
        lookLater(Math.max(lookMs, (clock.nowMs() - startedAtMs) / scrubShare));
      } catch (error) {
        report(error);
        lookLater(fileGraceMs);
      }
    });
  }

  return { sweep };
}

/** A single-use file is a JSON string that holds a JSON object, whose first field is the mark. */
function isSingleUseFile(blobs: BlobStore, sha256: string): boolean {
  const start = `"{\\"${singleUseMark}\\":`;
  return blobs.readStart(sha256, start.length) === start;
}
