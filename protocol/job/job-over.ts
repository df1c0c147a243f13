/**
 * Decides whether a job has ended, and why. It is complete when every requirement is met and reviewed, no concern is
 * open, no part is outdated, and a quiet period has passed. Abandoned items are not waited for but are reported.
 * Heartbeats extend a job, and an idle timeout ends it.
 */
import { cutText } from '../text/cut-text.ts';
import { listGivenUp } from './coordination.ts';
import type { JobView, RequirementStatus, WantedChange } from './job-view.ts';
import { listOutdated } from './outdated.ts';
import { coordinate, integrate, runningIntentions } from './roles.ts';
import { teamAnswer } from './team.ts';

/**
 * `incomplete`: the team did what it can, and something is missing. `budget`: the same, because the budget ran out.
 * `needs-input`: the answer is a question to the user.
 */
export const jobEnds = [
  'complete',
  'incomplete',
  'needs-input',
  'deadline',
  'budget',
  'asker',
  'nobody-left',
] as const;
export type JobEnd = (typeof jobEnds)[number];

export interface JobOverInit {
  /** Quiet time after the last entry before a complete job ends. @default 1,000 */
  readonly quietMs?: number | undefined;
  /** No further entry is expected, so a complete job ends without a quiet period. */
  readonly isFinal?: boolean;
  /**
   * How long an author has to revise or confirm a part whose inputs were revised, ms. It allows for one retry and for
   * fetching files on a busy mesh. @default 5,000
   */
  readonly outdatedMs?: number;
  /**
   * Idle timeout in ms: an unfinished job ends after this long without entries or announced work. It also limits agents
   * that send no heartbeats. @default 60,000
   */
  readonly silenceMs?: number | undefined;
  /** Integer Unix ms. */
  readonly deadlineAtMs: number;
  /** Requirements that no agent offered to meet. The job does not wait for them and reports them as missing. */
  readonly unprovided?: ReadonlySet<string>;
}

export interface Unmet {
  readonly id: string;
  readonly text: string;
  readonly why: 'missing' | 'not-reviewed';
  /** The reason given by the members who abandoned the work or asked for a change. */
  readonly reason?: string;
}

export interface JobOver {
  readonly end: JobEnd;
  /** Requirements that no reviewed contribution meets. */
  readonly unmet: readonly Unmet[];
  readonly openConcerns: readonly string[];
  /** Parts whose inputs were revised, and whose authors have not confirmed them. */
  readonly outdated: readonly string[];
}

export interface JobProgress {
  readonly over: JobOver | undefined;
  /** The time of the next evaluation if no entry arrives before, in Unix ms. */
  readonly nextLookAtMs: number;
}

const outdatedMsDefault = 5_000;
const silenceMsDefault = 60_000;
/** How long the planned reviewer has to announce that it is reading the draft. */
const reviewStartMs = 10_000;
const reasonLengthMax = 1_000;

/** Decides whether a job has ended at `nowMs`. `stop` is an external reason to end it, such as a cancellation. */
export function judgeJob(
  view: JobView,
  init: JobOverInit,
  nowMs: number,
  stop?: Exclude<JobEnd, 'complete' | 'incomplete' | 'deadline'>,
): JobProgress {
  const quietMs = init.quietMs ?? 1_000;
  const unmet = view.requirements
    .filter((requirement) => requirement.state !== 'met')
    .map((requirement) => explainUnmet(view, requirement));
  const openConcerns = view.concerns
    .filter((concern) => concern.isOpen && concern.severity !== 'note')
    .map((concern) => concern.id);
  const outdated = listOutdated(view);
  const lacking = (view.team?.outcome?.missing ?? []).map(
    ({ text, reason }, at): Unmet => ({ id: `missing-${at + 1}`, why: 'missing', text, reason }),
  );
  const over = (end: JobEnd): JobProgress => ({
    over: {
      end,
      unmet: [...unmet, ...lacking],
      openConcerns,
      outdated: outdated.map((stale) => stale.contribution),
    },
    nextLookAtMs: nowMs,
  });
  if (view.isDissolved) return over('asker');
  if (stop !== undefined) return over(stop);
  if (nowMs >= init.deadlineAtMs) return over('deadline');
  const outdatedMs = init.outdatedMs ?? outdatedMsDefault;
  // Reviews and rewrites are announced under the id of their contribution.
  const reworked = new Set([integrate, ...view.contributions.map((contribution) => contribution.id)]);
  const running = runningIntentions(view, nowMs).filter((intention) =>
    intention.about.some((id) => reworked.has(id)),
  );
  const quietAtMs = Math.max(
    init.isFinal === true ? 0 : view.lastEntryAt + quietMs,
    reviewDueAtMs(view),
    ...running.map((intention) => intention.untilMs),
    ...outdated.map((stale) => stale.sinceMs + Math.max(quietMs, outdatedMs)),
  );
  const givenUp = listGivenUp(view);
  const awaited = unmet.filter(({ id, why }) => {
    const mayStillCome = why !== 'missing' || init.unprovided?.has(id) !== true;
    return !givenUp.has(id) && mayStillCome;
  });
  const isComplete =
    view.requirements.length > 0 && awaited.length === 0 && openConcerns.every((id) => givenUp.has(id));
  const isWhole = unmet.length + lacking.length + openConcerns.length + outdated.length === 0;
  // Without a lead, the job needs input if that is all that its agents have to say.
  const asks = ({ content }: JobView['contributions'][number]) =>
    typeof content === 'object' && content.needsInput === true;
  const isQuestion = view.contributions.length > 0 && view.contributions.every(asks);
  const whole = view.team?.outcome?.needsInput === true || isQuestion ? 'needs-input' : 'complete';
  const left = isWhole ? whole : endOfUnfinished(view, unmet);
  if (isComplete && nowMs >= quietAtMs) return over(left);
  const silentAtMs = lastSignAtMs(view) + (init.silenceMs ?? silenceMsDefault);
  if (view.goalId !== undefined && nowMs >= silentAtMs) {
    return over(left === 'complete' ? 'incomplete' : left);
  }
  return {
    over: undefined,
    nextLookAtMs: Math.min(init.deadlineAtMs, isComplete ? quietAtMs : Math.max(quietAtMs, nowMs + quietMs)),
  };
}

/** A planned review keeps the job open until the reviewer has had time to begin. */
function reviewDueAtMs({ team, contributions }: JobView): number {
  const draft = contributions.find((contribution) => contribution.meets.includes(teamAnswer.id));
  if (team?.plan?.reviewer === undefined || draft === undefined) return 0;
  const isRead = draft.judgedBy.length + draft.changes.length > 0 || draft.supersededBy !== undefined;
  return isRead ? 0 : draft.at + reviewStartMs;
}

/** The time of the last entry, or the end of the latest announced work. */
function lastSignAtMs(view: JobView): number {
  const ends = view.intentions
    .filter((intention) => !intention.about.includes(coordinate))
    .map((intention) => intention.untilMs);
  return Math.max(view.lastEntryAt, ...ends);
}

function endOfUnfinished(view: JobView, unmet: readonly Unmet[]): 'budget' | 'incomplete' {
  const isOut = view.gaveUps.some(
    (gaveUp) =>
      gaveUp.isOutOfBudget && (view.team !== undefined || unmet.some(({ id }) => gaveUp.about.includes(id))),
  );
  return isOut ? 'budget' : 'incomplete';
}

function explainUnmet(view: JobView, { id, text, state, contributions }: RequirementStatus): Unmet {
  const made = view.contributions.filter((contribution) => contributions.includes(contribution.id));
  const reasons = [
    ...view.gaveUps
      .filter((gaveUp) => gaveUp.about.includes(id))
      .map((gaveUp) => `${gaveUp.name ?? gaveUp.agent.slice(-8)}: ${gaveUp.reason}`),
    ...made.flatMap((contribution) => contribution.fault ?? []),
    ...made.flatMap((contribution) => contribution.changes).map(describeChange),
  ];
  return {
    id,
    text,
    why: state === 'open' ? 'missing' : 'not-reviewed',
    ...(reasons.length === 0 ? {} : { reason: cutText([...new Set(reasons)].join('; '), reasonLengthMax) }),
  };
}

function describeChange({ author, authorName, why }: WantedChange): string {
  const said = typeof why === 'string' ? why : JSON.stringify(why);
  return `${authorName ?? author.slice(-8)} wants a change: ${said}`;
}
