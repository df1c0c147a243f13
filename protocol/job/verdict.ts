/** The one verdict on a job, and what each interface makes of it. Stages only add gaps. */
import type { JobEnd } from './job-over.ts';

export interface JobGaps {
  /** Attached files that no agent could read. */
  readonly unread?: readonly unknown[] | undefined;
  /** Agents and models that might have helped, and failed. */
  readonly troubles?: readonly unknown[] | undefined;
  /** Files of the answer that did not reach the requester. */
  readonly lost?: readonly unknown[] | undefined;
  /** Sources that the requester selected by their machine, and that did not answer. */
  readonly unanswered?: readonly unknown[] | undefined;
}

/** A job with any of these gaps is not complete. */
export function judgeEnd(end: JobEnd, { unread, troubles, lost, unanswered }: JobGaps): JobEnd {
  const hasGap = [unread, troubles, lost, unanswered].some((gaps = []) => gaps.length > 0);
  return end === 'complete' && hasGap ? 'incomplete' : end;
}

const failure = { exit: 'failure', a2aState: 'FAILED', finishReason: 'length' } as const;

/** Workflows, evaluations and the answer cache accept only `complete`. */
export const verdicts = {
  complete: { words: 'Complete', exit: 'ok', a2aState: 'COMPLETED', finishReason: 'stop' },
  'needs-input': {
    words: 'Needs your input',
    exit: 'needsInput',
    a2aState: 'INPUT_REQUIRED',
    finishReason: 'stop',
  },
  incomplete: { ...failure, words: 'Incomplete' },
  deadline: { ...failure, words: 'Stopped at the time limit', exit: 'timeout' },
  budget: { ...failure, words: 'Stopped when the budget was spent' },
  asker: { ...failure, words: 'Stopped', exit: 'interrupted' },
  'nobody-left': { ...failure, words: 'Stopped because no agent was left' },
} as const satisfies Record<JobEnd, object>;
