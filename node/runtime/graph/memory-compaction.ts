/**
 * Decides when to compact an author's log. Compaction rewrites the live entries into a new epoch and signs a checkpoint
 * that replaces the earlier epochs, in one local commit. Partial replication is harmless: until a replica has the
 * checkpoint and the whole new epoch, both epochs apply and the later write of a key wins.
 *
 * The replaced frames stay in this node's log for history and audit. New replicas receive only the new epoch.
 */
import type { Replica } from '../../../crdt/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { limits } from '../../../protocol/limits.ts';

/** Shorter logs are not compacted: a new replica downloads them in about 200 kB. A heuristic value. */
export const compactionFramesMin = 1_024;
/**
 * Compact only if there are at most this many live keys per frame, so that the log shrinks a lot. A heuristic value.
 */
export const liveShareMax = 0.25;
/** Compaction is considered once per this many frames, because counting live entries scans the author's keys. */
const checkEveryFrames = 256;

/** Returns whether to consider compaction after writing the frame with this sequence number. */
export function isCompactionCheckDue(seq: number): boolean {
  // A long log is checked less often, so that the cost for each write stays level.
  const interval = Math.max(checkEveryFrames, 2 ** Math.floor(Math.log2(seq + 1)) / 8);
  return seq >= 0 && (seq + 1) % interval === 0;
}

/**
 * Returns the authors of future-dated entries. Other nodes reject such entries until that time, and locally they
 * override every later write.
 */
export function findAuthorsAhead(replica: Replica, nowMs: number): Set<Did> {
  const authors = new Set<Did>();
  const latestMs = nowMs + limits.clockSkewMs;
  for (const author of replica.authorsAfter(latestMs))
    for (const { mark } of replica.entries(author)) if (mark.at > latestMs) authors.add(author);
  return authors;
}

export function isWorthCompacting(replica: Replica, author: Did): boolean {
  const frames = replica
    .heads()
    .reduce((sum, head) => (head.author === author ? sum + head.seq + 1 : sum), 0);
  if (frames < compactionFramesMin) return false;

  const liveMax = Math.floor(frames * liveShareMax);
  return replica.countEntries(author, liveMax + 1) <= liveMax;
}
