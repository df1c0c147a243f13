/** Checks a queue request against the storage quota of the work store. */
import { utf8Length } from '../bytes.ts';
import { type Checked, refuse } from '../errors.ts';
import type { LeaderRows, StorageNeed } from '../raft/index.ts';
import type { QueueCall } from './queue-call.ts';
import type { QueueRequest, QueueVerb } from './requests.ts';
import { adviseOnFullStore } from './task-record.ts';

/** How much a task's rows grow until it has ended with a small result. Measured: 450 bytes. */
export const taskGrowthBytes = 600;
/** The rows of a new task, beside its request. */
const newTaskBytes = 400;

const needs: Partial<Record<QueueVerb, StorageNeed>> = {
  add: 'add',
  schedule: 'add',
  claim: 'work',
  checkpoint: 'work',
  record: 'work',
  budget: 'work',
  suspend: 'work',
  finish: 'work',
  fail: 'work',
  release: 'work',
  retry: 'work',
  rollback: 'work',
  tell: 'work',
};

/** Returns the refusal if the request does not fit. `isStored` recognises the tasks of a repeated `add`. */
export function checkQuota(
  rows: LeaderRows,
  { request, line, ticket }: QueueCall,
  isStored: (id: string) => boolean,
): Checked<never> | undefined {
  if (rows.bytesMax === Number.POSITIVE_INFINITY) return undefined;
  const tasks: readonly { id?: string | undefined }[] = 'tasks' in request.with ? request.with.tasks : [];
  const isRepeated = request.do === 'add' && tasks.every(({ id }, at) => isStored(id ?? `${ticket}.${at}`));
  const need = isRepeated ? 'other' : (needs[request.do] ?? 'other');
  const bytesPerTask = taskGrowthBytes + (need === 'add' ? newTaskBytes : 0);
  const verdict = rows.checkQuota(need, isRepeated ? 0 : utf8Length(line) + tasks.length * bytesPerTask);
  if (verdict === 'fits') return undefined;
  if (verdict === 'later') return refuse('AMP-2007', 'The work store is freeing storage within its quota.');
  return refuseAsFull(request, `it gets ${(rows.bytesMax / 1e6).toFixed(1)} MB in NATS`, need);
}

export function refuseAsFull(
  request: QueueRequest,
  reason: string,
  need = needs[request.do],
): Checked<never> {
  const full = `The work store is full: ${reason}.`;
  if (need === 'add') return refuse('AMP-2005', `${full} ${adviseOnFullStore(request.queue)}`);
  // Workers repeat their requests after AMP-2001, so no result is dropped.
  const todo =
    need === 'work' ? `Workers wait. ${adviseOnFullStore(request.queue)}` : 'Raise the quota in NATS.';
  return refuse('AMP-2001', `${full} ${todo}`);
}
