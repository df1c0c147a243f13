/** The state of a task in words, for the command line and the web UI. */
import type { TaskRecord } from '../../protocol/queue/task-record.ts';

/** Formats a timestamp in the local time zone. */
export function showMoment(atMs: number): string {
  return new Date(atMs).toLocaleString('sv');
}

export function describeTaskState(task: TaskRecord): string {
  const { state, isDegraded, lease, dueAt, reason, blockedBy, question } = task;
  const { failure, undoing } = task;
  const wait = lease === undefined || task.wait?.heldBy === task.fencing ? task.wait : undefined;
  if (failure !== undefined) return `failed: ${failure}`;
  if (wait?.problem !== undefined) return `stopped: ${wait.problem}`;
  if (wait?.approvals[0] !== undefined) return `waits for a person: ${wait.approvals[0].question}`;
  if (undoing !== undefined) return `${undoing === 'dead' ? 'failed' : undoing}, and its undo is running`;
  if (wait?.calls[0] !== undefined) return `waiting for the call ${wait.calls[0].id}`;
  if (lease !== undefined) return `working at ${lease.name}`;
  if (state === 'waiting' && blockedBy !== undefined) return `waiting for ${blockedBy.join(', ')}`;
  if (state === 'waiting' && question !== undefined) return `waiting for an answer: ${question}`;
  if (state === 'waiting' && dueAt > Date.now() + 1_000) return `waiting until ${showMoment(dueAt)}`;
  if (state === 'waiting' && task.on !== undefined) return `waiting for a worker on ${task.on}`;
  if (isDegraded === true) return 'done, degraded: a part is missing';
  return reason === undefined ? state : `${state}: ${reason}`;
}
