/**
 * A job's state as derived from its space: goal, requirements, contributions, reviews, concerns, intentions and context
 * scores. It is a pure function of the entries, so every member computes the same view without a dispatcher.
 */
import type { Did } from '../brand.ts';
import { compareText } from '../bytes.ts';
import type { Envelope, EnvelopeOf, FileReference, Requirement } from '../messages.ts';
import { findFormFault } from './form.ts';
import {
  type Blocked,
  type Closing,
  type Confirmation,
  type GaveUp,
  type Intention,
  listBlocked,
  listClosings,
  listConfirmations,
  listGaveUps,
  listIntentions,
  readTeamFacts,
  speakerOf,
  type TeamFacts,
} from './job-signals.ts';
import { type TeamView, teamAnswer, viewTeam } from './team.ts';

export type { Intention } from './job-signals.ts';

type ContributionEnvelope = EnvelopeOf<'proposal'> | EnvelopeOf<'build_on'> | EnvelopeOf<'revise'>;

export interface Contribution {
  readonly id: string;
  readonly author: Did;
  readonly authorName: string | undefined;
  readonly type: ContributionEnvelope['type'];
  readonly at: number;
  readonly content: string | Readonly<Record<string, unknown>>;
  readonly meets: readonly string[];
  readonly references: readonly string[];
  readonly confidence: number | undefined;
  readonly attachments: readonly FileReference[];
  /** The contribution that took its place. */
  readonly supersededBy: string | undefined;
  /** Other members that accepted the contribution, excluding members with an open `must` concern about it. */
  readonly acceptedBy: readonly Did[];
  /** The reviewers that judged its content, not only its form. */
  readonly judgedBy: readonly Did[];
  /** Reviewers whose latest review asks for a change that has not been made. */
  readonly changeWantedBy: readonly Did[];
  readonly changes: readonly WantedChange[];
  /** A domain-independent defect, such as being empty. */
  readonly fault: string | undefined;
  /**
   * The author states that the contribution depends only on the request, the files and the author's announced
   * version.
   */
  readonly cacheable?: true;
}

/** A review that asks for a change. */
export interface WantedChange {
  readonly id: string;
  readonly author: Did;
  readonly authorName: string | undefined;
  readonly at: number;
  readonly why: string | Readonly<Record<string, unknown>>;
}

export interface JobConcern {
  readonly id: string;
  readonly author: Did;
  readonly at: number;
  readonly content: string | Readonly<Record<string, unknown>>;
  readonly severity: 'note' | 'should' | 'must';
  /** The ids of the contributions that the concern is about. */
  readonly about: readonly string[];
  readonly isOpen: boolean;
  /** The revision, or the answer, that closed it. */
  readonly closedBy: string | undefined;
}

export type RequirementState = 'open' | 'contributed' | 'met';

export interface RequirementStatus extends Requirement {
  readonly state: RequirementState;
  /** The current contributions that meet the requirement, oldest first. */
  readonly contributions: readonly string[];
}

export interface JobQuestion {
  readonly id: string;
  readonly author: Did;
  /** The requirements and concerns that the question refers to, if it lists any. */
  readonly about: readonly string[];
  readonly isAnswered: boolean;
}

export interface JobView extends TeamFacts {
  readonly goal: string;
  readonly goalId: string | undefined;
  readonly asker: Did | undefined;
  readonly context: Readonly<Record<string, unknown>>;
  readonly files: readonly FileReference[];
  readonly requirements: readonly RequirementStatus[];
  readonly contributions: readonly Contribution[];
  readonly concerns: readonly JobConcern[];
  readonly questions: readonly JobQuestion[];
  readonly intentions: readonly Intention[];
  readonly blocked: readonly Blocked[];
  readonly closings: readonly Closing[];
  readonly gaveUps: readonly GaveUp[];
  readonly confirmations: readonly Confirmation[];
  /** Set when an LLM leads the job. */
  readonly team?: TeamView;
  /** The last entry's time; 0 for an empty space. Intentions do not count: announcing is not progress. */
  readonly lastEntryAt: number;
  readonly entryCount: number;
  readonly isDissolved: boolean;
}

/** Compute the view from all entries of a space, in any order. */
export function viewJob(entries: readonly Envelope[]): JobView {
  const ordered = listOnce(entries).sort(compareEntries);
  const goals = ordered.filter((entry): entry is EnvelopeOf<'broadcast'> => entry.type === 'broadcast');
  const asker = goals[0]?.from as Did | undefined;
  // Only the agent that opened the job may restate its goal.
  const own = goals.filter((entry) => entry.from === asker);
  const latest = own.at(-1);
  const concerns = listConcerns(ordered);
  const contributions = listContributions(ordered, { asker, concerns });
  const live = contributions.filter((contribution) => contribution.supersededBy === undefined);
  const team = readTeamFacts(own);
  const led = viewTeam(ordered, asker, team.providers.get(teamAnswer.id));
  return {
    goal: latest?.query ?? '',
    goalId: goals[0]?.id,
    asker,
    context: latest?.context ?? {},
    files: own.flatMap((entry) => entry.attachments ?? []),
    requirements: mergeRequirements(own).map((requirement) => judgeRequirement(requirement, live, team)),
    contributions,
    concerns,
    questions: listQuestions(ordered),
    intentions: listIntentions(ordered),
    blocked: listBlocked(ordered),
    closings: listClosings(ordered),
    gaveUps: listGaveUps(ordered, asker),
    confirmations: listConfirmations(ordered),
    ...team,
    ...(led && { team: led }),
    lastEntryAt: ordered.reduce(
      (last, entry) => (entry.type === 'progress' ? last : Math.max(last, entry.at)),
      0,
    ),
    entryCount: ordered.length,
    isDissolved: ordered.some((entry) => entry.type === 'dissolve'),
  };
}

function listOnce(entries: readonly Envelope[]): Envelope[] {
  // The usual case, without a new text for each entry.
  if (new Set(entries.map(({ id }) => id)).size === entries.length) return [...entries];
  return [...new Map(entries.map((entry) => [`${entry.id} ${entry.from}`, entry])).values()];
}

/** The order of entries that every member shares: time written, author, id. */
export function compareEntries(a: Envelope, b: Envelope): number {
  return a.at - b.at || compareText(a.from, b.from) || compareText(a.id, b.id);
}

function mergeRequirements(goals: readonly EnvelopeOf<'broadcast'>[]): readonly Requirement[] {
  const merged = new Map<string, Requirement>();
  for (const goal of goals) {
    for (const requirement of goal.requirements ?? []) merged.set(requirement.id, requirement);
  }
  return [...merged.values()];
}

function listContributions(
  ordered: readonly Envelope[],
  { asker, concerns }: Pick<JobView, 'asker' | 'concerns'>,
): readonly Contribution[] {
  const made = ordered.filter(isContribution);
  const authors = new Map(made.map((entry) => [entry.id, speakerOf(entry, asker).agent]));
  const supersededBy = new Map<string, string>();
  for (const entry of made) {
    // An author may revise its contribution. Another member may replace it only in response to a concern.
    const isAllowed =
      entry.type === 'revise' &&
      (authors.get(entry.supersedes) === authors.get(entry.id) || entry.concern !== undefined);
    if (isAllowed && authors.has(entry.supersedes) && entry.supersedes !== entry.id) {
      supersededBy.set(entry.supersedes, entry.id);
    }
  }
  const answered = new Set(ordered.flatMap((entry) => (entry.type === 'answer' ? [entry.parent] : [])));
  const verdicts = new Map<string, Map<string, EnvelopeOf<'review'>>>();
  for (const entry of ordered) {
    if (entry.type !== 'review' || authors.get(entry.of) === entry.from) continue;
    const known = verdicts.get(entry.of) ?? new Map<string, EnvelopeOf<'review'>>();
    verdicts.set(entry.of, known.set(entry.from, entry));
  }
  return made.map((entry) => {
    const said = [...(verdicts.get(entry.id)?.values() ?? [])];
    const accepts = said.filter(
      (review) => review.verdict === 'accept' && !isDoubtedBy({ concerns }, entry.id, review.from),
    );
    const changes = said.filter((review) => review.verdict === 'change' && !answered.has(review.id));
    const speaker = speakerOf(entry, asker);
    const attachments = entry.attachments ?? [];
    return {
      id: entry.id,
      author: speaker.agent,
      authorName: speaker.name,
      type: entry.type,
      at: entry.at,
      content: entry.content,
      meets: entry.meets ?? [],
      references: [
        ...new Set([...(entry.references ?? []), ...(entry.parent === undefined ? [] : [entry.parent])]),
      ],
      confidence: entry.confidence,
      attachments,
      supersededBy: supersededBy.get(entry.id),
      acceptedBy: accepts.map((review) => review.from as Did),
      judgedBy: accepts.filter((review) => review.ext?.judged === true).map((review) => review.from as Did),
      changeWantedBy: changes.map((change) => change.from as Did),
      changes: changes.map((change) => ({
        id: change.id,
        author: change.from as Did,
        authorName: change.name,
        at: change.at,
        why: change.content ?? '',
      })),
      fault: findFormFault({ content: entry.content, attachments }),
      ...(entry.ext?.cacheable === true && { cacheable: true as const }),
    };
  });
}

function isContribution(entry: Envelope): entry is ContributionEnvelope {
  return entry.type === 'proposal' || entry.type === 'build_on' || entry.type === 'revise';
}

function judgeRequirement(
  requirement: Requirement,
  live: readonly Contribution[],
  { isReviewRequired }: TeamFacts,
): RequirementStatus {
  const meeting = live.filter((contribution) => contribution.meets.includes(requirement.id));
  const isAccepted = (contribution: Contribution): boolean =>
    (isReviewRequired ? contribution.judgedBy : contribution.acceptedBy).length > 0 &&
    contribution.changeWantedBy.length === 0;
  const isMet = meeting.some((contribution) => contribution.fault === undefined && isAccepted(contribution));
  let state: 'met' | 'contributed' | 'open' = 'open';
  if (isMet) state = 'met';
  else if (meeting.length > 0) state = 'contributed';

  return { ...requirement, state, contributions: meeting.map((contribution) => contribution.id) };
}

function listConcerns(ordered: readonly Envelope[]): readonly JobConcern[] {
  const closedBy = new Map<string, string>();
  for (const entry of ordered) {
    if (entry.type === 'revise' && entry.concern !== undefined) closedBy.set(entry.concern, entry.id);
    if (entry.type === 'answer' && entry.parent !== undefined) closedBy.set(entry.parent, entry.id);
    if (entry.type === 'review' && entry.verdict === 'accept') closedBy.set(entry.of, entry.id);
  }
  // The author of a concern can open it again: a review of its own concern that asks for a change.
  for (const entry of ordered) {
    if (entry.type === 'review' && entry.verdict === 'change') closedBy.delete(entry.of);
  }
  return ordered
    .filter((entry) => entry.type === 'concern')
    .map((entry) => ({
      id: entry.id,
      author: entry.from as Did,
      at: entry.at,
      content: entry.content,
      severity: entry.severity ?? 'should',
      about: [...(entry.references ?? []), ...(entry.parent === undefined ? [] : [entry.parent])],
      isOpen: !closedBy.has(entry.id),
      closedBy: closedBy.get(entry.id),
    }));
}

function listQuestions(ordered: readonly Envelope[]): JobView['questions'] {
  const answered = new Set(ordered.filter((entry) => entry.type === 'answer').map((entry) => entry.parent));
  return ordered
    .filter((entry) => entry.type === 'question')
    .map((entry) => ({
      id: entry.id,
      author: entry.from as Did,
      about: aboutOf(entry.content),
      isAnswered: answered.has(entry.id),
    }));
}

function aboutOf(content: EnvelopeOf<'question'>['content']): readonly string[] {
  const about = typeof content === 'string' ? undefined : content.about;
  return Array.isArray(about) ? about.filter((item): item is string => typeof item === 'string') : [];
}

/** Whether `agent` has an open `must` concern about the contribution. */
export function isDoubtedBy(
  { concerns }: Pick<JobView, 'concerns'>,
  contribution: string,
  agent: string,
): boolean {
  return concerns.some(
    (concern) =>
      concern.isOpen &&
      concern.severity === 'must' &&
      concern.author === agent &&
      concern.about.includes(contribution),
  );
}
