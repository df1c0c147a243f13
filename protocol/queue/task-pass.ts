/** A task stores who pays for it. Each claim and each renewal of its lease brings a short pass in that name. */
import { openEndedMs, type PayerTerms } from '../calls/index.ts';
import { flowsQueue, isStateQueue, jobsQueue } from './requests.ts';
import type { TaskRecord } from './task-record.ts';

export type SignPayer = (payer: PayerTerms, endsAt: number) => string;

/** A call with a key, a job and a workflow are runs of their own, unless another run has added them. */
export function writePass(task: TaskRecord, atMs: number, sign: SignPayer | undefined): string | undefined {
  const { queue, id, payer, deadlineAt = Infinity } = task;
  const isRun = isStateQueue(queue) || queue === flowsQueue || queue === jobsQueue;
  if (payer === undefined && !isRun) return undefined;

  const run = payer?.run ?? (isRun ? id : undefined);
  const endsAt = Math.min(Math.max(deadlineAt, atMs), atMs + openEndedMs);
  return sign?.({ name: payer?.name, run }, endsAt);
}
