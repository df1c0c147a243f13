/** Checks a queue request against the storage quota of the work store. */
import { utf8Length } from '../bytes.ts';
import { type Checked, refuse } from '../errors.ts';
import type { LeaderRows, StorageNeed } from '../raft/index.ts';
import type { QueueCall } from './queue-call.ts';
import type { QueueVerb } from './requests.ts';

/** How much a task's rows grow until it has ended with a small result. Measured: 450 bytes. */
export const taskGrowthBytes = 600;
/** The rows of a new task, beside its request. */
const newTaskBytes = 400;

const needs: Partial<Record<QueueVerb, StorageNeed>> = {
  add: 'add',
  schedule: 'add',
  claim: 'work',
  checkpoint: 'work',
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
  const full = `The work store is full: this log may use ${(rows.bytesMax / 1e6).toFixed(1)} MB in NATS.`;
  if (need === 'other') return refuse('AMP-2001', `${full} Raise the quota in NATS.`);
  const todo = 'Delete ended tasks with "ampmesh queue purge", or raise the quota in NATS.';
  // Workers repeat their requests after AMP-2001, so no result is dropped.
  return need === 'add'
    ? refuse('AMP-2005', `${full} This request added nothing. ${todo}`)
    : refuse('AMP-2001', `${full} Workers wait. ${todo}`);
}
