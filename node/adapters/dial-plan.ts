/** Pure functions that decide which peers to dial next and when to retry. */

/** Exponential backoff from this delay up to `longestWaitMs`. Jitter shortens each delay by up to half. */
const firstWaitMs = 500;
const longestWaitMs = 60_000;

/** A peer that this node could connect to. */
export interface DialCandidate {
  readonly key: string;
  /** True for a peer that is always dialed regardless of the connection count, such as a configured one. */
  readonly isPinned: boolean;
  readonly isConnected: boolean;
  readonly isDialing: boolean;
  readonly retryAtMs: number;
}

export interface DialFacts {
  readonly nowMs: number;
  readonly candidates: readonly DialCandidate[];
  /** Target number of connections. Above it, only pinned peers are dialed. */
  readonly connectionsWanted: number;
  /** Maximum number of concurrent dials. */
  readonly parallelMax: number;
}

/**
 * Returns the candidates to dial now: pinned ones first, then the longest overdue, until the target count is reached.
 */
export function planDials(facts: DialFacts): readonly DialCandidate[] {
  const { nowMs, candidates, connectionsWanted, parallelMax } = facts;
  const dialingCount = candidates.filter((candidate) => candidate.isDialing).length;
  const connectedCount = candidates.filter((candidate) => candidate.isConnected).length;
  const due = candidates
    .filter(({ isConnected, isDialing, retryAtMs }) => !isConnected && !isDialing && retryAtMs <= nowMs)
    .sort((a, b) => Number(b.isPinned) - Number(a.isPinned) || a.retryAtMs - b.retryAtMs);
  const pinned = due.filter((candidate) => candidate.isPinned);
  const missingCount = Math.max(0, connectionsWanted - connectedCount - dialingCount - pinned.length);
  const others = due.filter((candidate) => !candidate.isPinned).slice(0, missingCount);
  return [...pinned, ...others].slice(0, Math.max(0, parallelMax - dialingCount));
}

/** Returns the backoff in ms after `failureCount` (≥ 1) consecutive failures. `random` is uniform in [0, 1). */
export function planRetryMs(failureCount: number, random: number): number {
  const waitMs = Math.min(longestWaitMs, firstWaitMs * 2 ** Math.min(20, failureCount - 1));
  return Math.round(waitMs * (1 - random / 2));
}
