/**
 * A runner with thousands of open inputs can stall for seconds. The next runner would have to adopt them all, and stall for
 * longer. So a batch's lease grows with its open inputs, whose calls go on without a runner anyway.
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
