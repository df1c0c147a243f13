/**
 * The length of a runner's lease on its batch. A runner with thousands of open inputs can stall for seconds. If it lost its
 * lease for that, the next runner would stall even longer while it adopts them. So the lease grows with the open inputs.
 * Their calls continue at the workers meanwhile.
 */
import { fieldsOf } from '../fields-of.ts';
import { batchStage, isBatch } from './requests.ts';
import type { TaskRecord } from './task-record.ts';

/** An adoption costs about a millisecond on an idle machine. */
const leaseMs = { perInput: 3, max: 30_000 };

/** Returns 0 for a task that is no batch, or has no progress. */
export function findBatchLeaseMs(task: TaskRecord): number {
  if (!isBatch(task) || task.stage !== batchStage) return 0;

  const { window, counts } = fieldsOf(task.progress);
  const { waiting, running } = fieldsOf(counts);
  const openCount = Math.min(toCount(window), toCount(waiting) + toCount(running));
  return Math.min(leaseMs.max, leaseMs.perInput * openCount);
}

const toCount = (value: unknown) => (Number.isSafeInteger(value) ? (value as number) : 0);
