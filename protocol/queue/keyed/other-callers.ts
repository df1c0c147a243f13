/** An idempotency key lets a durable run await a call that others want too. Such a call outlives that run. */
import { readKeyedHead } from '../../calls/index.ts';
import type { QueueStateMachine } from '../queue-state.ts';
import type { TaskRecord } from '../task-record.ts';

/**
 * Whether a run awaits the call. The input of a submitted call names no run, and neither does the input of a plain
 * caller.
 */
const isAwaitedByRun = (input: unknown) => readKeyedHead(input).calledBy !== undefined;

/** Only the first input of a call is stored, so a later caller leaves a mark. */
export function noteRepetition({ rows }: QueueStateMachine, task: TaskRecord, input: unknown): void {
  if (task.endedAt !== undefined || task.isWantedElsewhere || isAwaitedByRun(input)) return;
  task.isWantedElsewhere = true;
  rows.saveOpen(task);
}

/** Whether the call was submitted, or has a caller that is no durable run. */
export function isWantedElsewhere({ rows }: QueueStateMachine, task: TaskRecord): boolean {
  return task.isWantedElsewhere ?? !isAwaitedByRun(rows.readPayload(task.id, 'input').value);
}
