/** The one verdict on a job, and what each interface makes of it. Stages only add gaps. */
import type { Checked } from './brief.ts';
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

/** Why an answer is partial although its team has done all its work, the gravest first. They change no exit code. */
const lackWords = {
  unanswered: 'Answered without some sources',
  unread: 'Answered without some data',
  'weak-match': 'Only weak matches',
} as const;
export type Lack = keyof typeof lackWords;

export interface AnswerVerdict {
  /**
   * `partial`: something in `open` or `lacks` is missing. `not-found`: nobody answered, or the documents do not hold the answer.
   * `failed`: there is no answer, because an agent or its LLM failed.
   */
  readonly outcome: 'answered' | 'partial' | 'not-found' | 'failed';
  /** A source did not answer, a source left data unread, or the quoted evidence matches only weakly. Earlier releases did not store it. */
  readonly lacks?: readonly Lack[] | undefined;
  /** One line for each part that is missing, unreviewed, disputed or outdated, and for each agent that failed. */
  readonly open: readonly string[];
}

interface AnswerFacts extends Pick<AnswerVerdict, 'open'> {
  readonly hasFailed: boolean;
  readonly isNotFound: boolean;
  /** No agent has drawn a conclusion, so the evidence is the answer. */
  readonly isEvidenceOnly: boolean;
  readonly checked: Checked | undefined;
}

/** Every interface shows this verdict, and none derives its own. */
export function judgeAnswer({
  open,
  hasFailed,
  isNotFound,
  isEvidenceOnly,
  checked,
}: AnswerFacts): AnswerVerdict {
  const lacks: Lack[] = [];
  if (checked?.unanswered.length) lacks.push('unanswered');
  if (checked?.hasUnread ?? checked?.gaps?.length) lacks.push('unread');
  if (checked?.shortfall && isEvidenceOnly) lacks.push('weak-match');

  if (hasFailed) return { outcome: 'failed', lacks, open };
  if (isNotFound) return { outcome: 'not-found', lacks, open };
  return { outcome: open.length + lacks.length > 0 ? 'partial' : 'answered', lacks, open };
}

/** The team has done all that it could. A colleague's laptop that is off must not fail a script, or stop learning. */
export const isWorkDone = ({ outcome, open }: AnswerVerdict) =>
  outcome === 'answered' || (outcome === 'partial' && open.length === 0);

/** Returns `undefined` if the sources left nothing open. */
export const describeLacks = ({ lacks: [gravest] = [] }: Pick<AnswerVerdict, 'lacks'>) =>
  gravest && lackWords[gravest];

/** The heading of a partial answer. */
export const describePartial = (verdict: AnswerVerdict) =>
  (isWorkDone(verdict) && describeLacks(verdict)) || 'Partly answered';
