/** What the keepers decide about a batch without its runner: when it must stop. */
import { fieldsOf } from '../fields-of.ts';
import type { QueueStateMachine } from './queue-state.ts';
import { isBatch, restoredNote } from './requests.ts';
import type { TaskRecord } from './task-record.ts';

/** More attempts than a batch can have made since its backup. Its workers obey only the latest attempt. */
const lostAttemptsMax = 1_000_000;

/** Cancels a batch whose runner has reported a pause, unless its owner has answered that. Returns whether it has. */
export function endIfPaused(book: QueueStateMachine, task: TaskRecord, atMs: number): boolean {
  const { pause, round } = fieldsOf(task.progress);
  const retry = task.notes?.find(({ about }) => about === 'retry');
  if (!isBatch(task) || pause === undefined || round !== (retry?.number ?? 0)) return false;

  const text = `it was still paused when the next was due (${String(fieldsOf(pause).reason).slice(0, 400)})`;
  notify(book, task, { about: 'cancel', text: text.toWellFormed() }, atMs);
  return true;
}

/** Call it when the rows have returned to an earlier state. An input that waits there may have run since. */
export function holdBatches(book: QueueStateMachine, atMs: number): void {
  for (const task of [...book.line.open.values()].filter(isBatch)) {
    task.fencing += lostAttemptsMax;
    notify(book, task, { about: restoredNote, text: '' }, atMs);
    if (task.lease !== undefined) book.restart(task, { to: Infinity, ticket: task.changedBy }, atMs);
  }
}

function notify(
  book: QueueStateMachine,
  task: TaskRecord,
  note: { readonly about: string; readonly text: string },
  atMs: number,
): void {
  book.tell(task, { ...note, at: atMs, by: task.owner, isOperator: false });
  if (task.lease === undefined) book.restart(task, { to: Infinity, ticket: task.changedBy }, atMs);
}
