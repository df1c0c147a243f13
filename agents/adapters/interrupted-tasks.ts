/** Decides what happens to a task that was still open when its worker stopped. */
import { type Agent, sendOrReport } from '../../client/connection/index.ts';
import { unknownOutcomeReason, type Work } from '../../client/work/index.ts';
import type { AgentSeat } from '../host/agent-kind.ts';

const bucket = 'started-task/1';
/** Started tasks on record: far more than a worker has open at once. */
const keptMax = 1_024;

/**
 * Records that a program with side effects starts this task.
 * @throws Error if it had already started before a restart, because the side effect may have happened.
 */
export function startAtMostOnce({ store }: AgentSeat, { id, from, isResumed }: Work): void {
  const key = `${id} ${from}`;
  if (isResumed && store.load(bucket, key) !== undefined) throw new Error(unknownOutcomeReason);
  // A task's id begins with its time, so the oldest come first.
  for (const old of store.keys(bucket).slice(0, -keptMax)) store.save(bucket, old, null);
  store.save(bucket, key, 'started');
}

/** Adds a line to the timeline of the requester's job or workflow. */
export function notifyRequester(agent: Agent, work: Work, notice: string): void {
  const { from: to, id: task, fencing, skills } = work;
  // Contracts and coalitions have their own progress protocol.
  if (skills.length === 0)
    void sendOrReport(agent, { type: 'progress', to, task, fencing, content: { notice } });
}
