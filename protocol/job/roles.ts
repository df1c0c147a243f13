/**
 * Derives roles from a job's view. The member with the most context coordinates: it integrates parts, calls for
 * volunteers and closes the job.
 */
import type { Did } from '../brand.ts';
import { compareText } from '../bytes.ts';
import type { Contribution, Intention, JobView } from './job-view.ts';

/**
 * The context score of each kind of involvement. Writing counts most. Referring to a contribution implies reading it,
 * so it counts like a review, once per contribution.
 */
export const contextWeights = {
  requirement: 2,
  wrote: 1,
  reviewed: 0.5,
  refersTo: 0.5,
  referredTo: 0.5,
} as const;

export interface ContextScore {
  readonly agent: Did;
  /** Share of all involvement in the job, 0 to 1. */
  readonly score: number;
}

/** Highest first; ties by DID, so that every member names the same coordinator. */
export function scoreContext(view: JobView, members: readonly Did[]): readonly ContextScore[] {
  const points = new Map<Did, number>(members.map((agent) => [agent, 0]));
  const add = (agent: Did, amount: number): void => {
    const known = points.get(agent);
    if (known !== undefined) points.set(agent, known + amount);
  };
  const byId = new Map(view.contributions.map((contribution) => [contribution.id, contribution]));
  const read = new Set<string>();
  for (const contribution of view.contributions) {
    add(contribution.author, contextWeights.wrote);
    for (const reviewer of [...contribution.acceptedBy, ...contribution.changeWantedBy]) {
      add(reviewer, contextWeights.reviewed);
    }
    for (const reference of contribution.references) {
      const referred = byId.get(reference);
      if (referred === undefined || referred.author === contribution.author) continue;
      add(referred.author, contextWeights.referredTo);
      const key = `${contribution.author} ${reference}`;
      if (!read.has(key)) add(contribution.author, contextWeights.refersTo);
      read.add(key);
    }
  }
  for (const requirement of view.requirements) {
    for (const author of new Set(requirement.contributions.map((id) => byId.get(id)?.author))) {
      if (author !== undefined) add(author, contextWeights.requirement);
    }
  }
  const total = [...points.values()].reduce((sum, value) => sum + value, 0);
  return [...points]
    .map(([agent, value]) => ({ agent, score: total === 0 ? 0 : value / total }))
    .sort((a, b) => b.score - a.score || compareText(a.agent, b.agent));
}

/** The intention topic of the coordinator's lease. */
export const coordinate = 'coordinate';
/** The intention topic of the member that is integrating the parts. */
export const integrate = 'integrate';

/**
 * Returns the holder of a lease at `nowMs`: the author of the earliest unexpired announcement. Ties are broken by DID.
 */
export function holderOf(view: JobView, about: string, nowMs: number): Did | undefined {
  return runningIntentions(view, nowMs).find((intention) => intention.about.includes(about))?.agent;
}

/** Caches merged leases. Hours of work leave thousands of announcements, and each view is queried many times. */
const leasesOf = new WeakMap<readonly Intention[], readonly Intention[]>();

export function runningIntentions({ intentions }: JobView, nowMs: number): readonly Intention[] {
  if (!leasesOf.has(intentions)) leasesOf.set(intentions, mergeIntentions(intentions));
  return leasesOf.get(intentions)!.filter((intention) => intention.untilMs > nowMs);
}

/** An agent that announces again extends its own lease and keeps its place. */
function mergeIntentions(intentions: readonly Intention[]): readonly Intention[] {
  const first = new Map<Did, Map<string, Intention & { untilMs: number }>>();
  for (const intention of intentions) {
    if (!first.has(intention.agent)) first.set(intention.agent, new Map());
    const own = first.get(intention.agent)!;
    for (const about of intention.about) {
      const known = own.get(about);
      if (known !== undefined && intention.at <= known.untilMs) known.untilMs = intention.untilMs;
      else own.set(about, { ...intention, about: [about] });
    }
  }
  return [...first.values()]
    .flatMap((own) => [...own.values()])
    .sort((a, b) => a.at - b.at || compareText(a.agent, b.agent));
}

/** Returns the contributions that have not been superseded. */
export function listCurrent(view: JobView): readonly Contribution[] {
  return view.contributions.filter((contribution) => contribution.supersededBy === undefined);
}

/** Returns the current contributions that need a review. A voter's answer needs none, because the vote judges it. */
export function listReviewable(view: JobView): readonly Contribution[] {
  const votes = view.team?.plan?.action === 'vote' ? view.team.plan.tasks : [];
  return listCurrent(view).filter(({ meets }) => !votes.some(({ id }) => meets.includes(id)));
}
