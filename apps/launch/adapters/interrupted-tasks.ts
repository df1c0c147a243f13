/** Detects and reports tasks that a restart of their worker interrupted. */
import type { Agent } from '../../../client/connection/index.ts';
import { sendOrReport } from '../../../client/internal.ts';
import type { Work } from '../../../client/patterns/index.ts';
import type { AgentSeat } from '../../host/agent-kind.ts';

const bucket = 'started-task/1';
/** Started tasks on record: far more than a worker has open at once. */
const keptMax = 1_024;

/** Records that the program starts this task. Returns true if an earlier start was interrupted. */
export function recordStart({ store }: AgentSeat, { id, from, isResumed }: Work): boolean {
  const key = `${id} ${from}`;
  const earlier = store.load(bucket, key);
  // A requester may also award an interrupted task again.
  if (earlier === 'started' || (isResumed && earlier !== undefined)) return true;
  // A task's id begins with its time, so the oldest come first.
  for (const old of store.keys(bucket).slice(0, -keptMax)) store.save(bucket, old, null);
  store.save(bucket, key, 'started');
  return false;
}

/** Records that the program has ended by itself, so that its requester may ask for another attempt. */
export function recordEnd({ store }: AgentSeat, { id, from, signal }: Work): void {
  if (!signal.aborted) store.save(bucket, `${id} ${from}`, 'ended');
}

/** Adds a line to the timeline of the requester's job or workflow. */
export function notifyRequester(agent: Agent, work: Work, notice: string): void {
  const { from: to, id: task, fencing, skills } = work;
  // Contracts and coalitions have their own progress protocol.
  if (skills.length === 0) {
    void sendOrReport(agent, { type: 'progress', to, task, fencing, content: { notice } });
  }
}
