/**
 * Deletes the files of batches and workflow runs with their rows. A node that has no such rows, and has only uploaded or
 * read a file, deletes its copy after a minute.
 */
import type { Clock } from '../../protocol/ports.ts';
import type { BlobStore } from '../blobs/blob-store.ts';
import type { FileUses } from '../blobs/file-uses.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import { fileGraceMs } from '../runtime/replication/index.ts';

export interface RunFilesParts {
  readonly clock: Clock;
  readonly peer: MeshPeer;
  readonly blobs: BlobStore;
  readonly fileUses: FileUses;
}

export function openRunFiles({ clock, peer, blobs, fileUses }: RunFilesParts) {
  const { keeping } = peer;
  const { files } = keeping.keyed;
  /** The files that no row is known to name, with the time of their last use. */
  const unsettled = new Map<string, number>();
  fileUses.watchRunFiles((sha256) => unsettled.set(sha256, clock.nowMs()));

  function removeIfUnused(sha256: string): boolean {
    const { isTemporary, isNamed, isSent } = fileUses.read(sha256);
    const isUnused = isTemporary === true && !isNamed && !isSent && !keeping.needsFile(sha256);
    if (!isUnused || blobs.size(sha256) === undefined) return false;

    blobs.remove(sha256);
    return true;
  }

  return {
    /** Removes the file once it is certain to be unused. Call this when a row that named the file has been deleted. */
    release(sha256: string): void {
      // The files of a new row arrive before that row.
      const mayBeNamed = files.isPending(sha256) || !keeping.maySweepFiles;
      if (mayBeNamed) unsettled.set(sha256, clock.nowMs());
      else removeIfUnused(sha256);
    },

    /** Returns the number of files that it has deleted. */
    sweep(): number {
      if (!keeping.maySweepFiles) return 0;

      let count = 0;
      for (const [sha256, usedAtMs] of unsettled) {
        if (clock.nowMs() - usedAtMs < fileGraceMs || files.isPending(sha256)) continue;
        unsettled.delete(sha256);
        // A personal machine could not fetch a guarded file again.
        const mayFetch = !fileUses.read(sha256).isGuarded || keeping.made!.machine.disk.hasCopy;
        if (mayFetch && removeIfUnused(sha256)) count += 1;
      }
      return count;
    },
  };
}
