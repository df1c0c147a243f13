/** Derives a team record from a finished job or coalition: who did what, how they collaborated, and the score. */
import type { TeamRecordDraft } from '../../../discovery/learning/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import type { UnsignedOutcome } from '../../../protocol/coalition/index.ts';
import type { JobView } from '../../../protocol/job/job-view.ts';
import type { Envelope } from '../../../protocol/messages.ts';

/** Nodes refuse a team record with more members. */
export const membersMax = 31;
const skillsMax = 16;

/** The observed part of a team record. Its texts are the requester's, and are replaced by the names of skills. */
export type ObservedTeamRecord = Pick<TeamRecordDraft, 'members' | 'talk' | 'proposals' | 'score'> & {
  readonly goal: string | undefined;
  /** All parts, as the requester has described them. @default the `skills` of the members */
  readonly parts?: readonly string[];
};

/** Builds a coalition's team record. The score is the fraction of completed items, weighted by any quality ratings. */
export function teamRecordOfCoalition({ goal, members, items }: UnsignedOutcome): ObservedTeamRecord {
  const done = items.filter((item) => item.agent !== undefined);
  return {
    goal,
    parts: items.map(({ skill }) => skill),
    members: members.map((agent) => ({
      agent,
      skills: done.filter((item) => item.agent === agent).map(({ skill }) => skill),
    })),
    talk: 'direct',
    proposals: 'shared',
    score: items.length === 0 ? 0 : done.reduce((sum, item) => sum + (item.quality ?? 1), 0) / items.length,
  };
}

/** Builds a job's team record. A team that wrote more claims than messages counts as using shared memory. */
export function teamRecordOfJob(
  view: JobView,
  entries: readonly Envelope[],
  claimCount: number,
): ObservedTeamRecord {
  return {
    goal: view.goal,
    members: membersOf(view),
    score: scoreOf(view),
    talk: claimCount > entries.length ? 'shared-memory' : communicationStyleOf(entries),
    proposals: haveRivals(view) ? 'rival' : 'shared',
  };
}

/** Lists the contributors and the requirements that each met. If there are too many, the most productive are kept. */
function membersOf(view: JobView): { agent: Did; skills: string[] }[] {
  const skills = new Map<Did, Set<string>>();
  for (const { author, meets, supersededBy } of view.contributions) {
    if (author === view.asker || supersededBy !== undefined) continue;
    const known = skills.get(author) ?? new Set<string>();
    skills.set(author, known);
    for (const requirement of meets) known.add(requirement);
  }
  // Agents that promised a part but delivered nothing also share the score.
  for (const { id } of view.requirements.filter((requirement) => requirement.state === 'open')) {
    for (const agent of view.providers.get(id) ?? []) skills.set(agent, skills.get(agent) ?? new Set([id]));
  }
  return [...skills]
    .sort((a, b) => b[1].size - a[1].size)
    .slice(0, membersMax)
    .map(([agent, own]) => ({ agent, skills: [...own].slice(0, skillsMax) }));
}

/** Lists agents that completed a requirement that another agent announced and abandoned, once per requirement. */
export function rescuersOf(view: JobView): Did[] {
  return view.requirements.flatMap(({ id }) => {
    const makers = new Set(
      view.contributions
        .filter((contribution) => contribution.meets.includes(id))
        .map(({ author }) => author),
    );
    const dropped = view.intentions.filter(
      (intention) => intention.about.includes(id) && !makers.has(intention.agent),
    );
    const first = view.contributions.find(
      (contribution) =>
        contribution.meets.includes(id) && dropped.some((intention) => intention.untilMs < contribution.at),
    );
    return first === undefined ? [] : [first.author];
  });
}

/** Returns the fraction of requirements met or, if there are none, of contributions without change requests. */
function scoreOf(view: JobView): number {
  const share = (part: number, all: number) => (all === 0 ? 0 : part / all);
  if (view.requirements.length > 0) {
    return share(
      view.requirements.filter((requirement) => requirement.state === 'met').length,
      view.requirements.length,
    );
  }
  const standing = view.contributions.filter((contribution) => contribution.supersededBy === undefined);
  return share(
    standing.filter((contribution) => contribution.changeWantedBy.length === 0).length,
    standing.length,
  );
}

/** True if several agents proposed competing solutions for one requirement. */
function haveRivals(view: JobView): boolean {
  const proposals = new Map(
    view.contributions
      .filter((contribution) => contribution.type === 'proposal')
      .map((contribution) => [contribution.id, contribution.author]),
  );
  return view.requirements.some(
    ({ contributions }) => new Set(contributions.flatMap((id) => proposals.get(id) ?? [])).size > 1,
  );
}

function communicationStyleOf(entries: readonly Envelope[]): 'direct' | 'broadcast' {
  const direct = entries.filter((entry) => typeof entry.to === 'string').length;
  return direct * 2 > entries.length ? 'direct' : 'broadcast';
}

export function contentText(content: string | Readonly<Record<string, unknown>>): string {
  return typeof content === 'string' ? content : JSON.stringify(content);
}
