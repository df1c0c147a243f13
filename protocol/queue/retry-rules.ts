/** Decides whether a failed attempt counts, and how long the task then waits. */
import { isMeshQueue, queueLimits } from './requests.ts';
import type { TaskRecord } from './task-record.ts';

/** Consecutive lost runners before a job counts as failed: each of five keepers twice. */
const lostCarriersMax = 10;
const pauseMsMax = 3_600_000;

/**
 * Whether a lease expiry does not use up an attempt. For ordinary tasks, it is free if the attempt saved a checkpoint
 * or an earlier stage has finished its work.
 * Jobs and workflows run on nodes, which fail for unrelated reasons, so only many losses in a row count.
 */
export function isSilenceFree({
  queue,
  lease,
  fencing,
  attempts,
  checkpoints,
  isReserved,
}: TaskRecord): boolean {
  if (!isMeshQueue(queue)) {
    return (lease!.step > 0 || isReserved === true) && fencing < queueLimits.historyMax;
  }
  const lastHeard = attempts.findLast(({ end }) => end !== 'silent')?.fencing ?? 0;
  return fencing - Math.max(lastHeard, checkpoints.at(-1)?.fencing ?? 0) <= lostCarriersMax;
}

/**
 * The retry delay: exponential backoff with up to 50 % deterministic jitter, so that tasks that failed together do not
 * retry together.
 */
export function pauseOf({ failureCount, seq, fencing }: TaskRecord, firstMs: number): number {
  const jitter = ((seq + fencing) * 0.618_034) % 1;
  return Math.round(
    Math.min(Math.max(firstMs, pauseMsMax), firstMs * 2 ** (failureCount - 1)) * (1 + jitter / 2),
  );
}
