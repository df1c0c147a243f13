/**
 * Lists unassigned work: requirements that no member has met or announced, and unanswered concerns. Claims
 * (`protocol/job/claims.ts`) decide who takes each item.
 */

import type { Did } from '../brand.ts';
import { hashShare } from '../collections/hash-share.ts';
import type { JobConcern, JobView, RequirementStatus } from '../job/job-view.ts';
import { holderOf } from '../job/roles.ts';

export type OpenWork =
  | {
      readonly kind: 'gap';
      readonly id: string;
      readonly sinceMs: number;
      readonly requirement: RequirementStatus;
    }
  | { readonly kind: 'concern'; readonly id: string; readonly sinceMs: number; readonly concern: JobConcern };

export interface OpenWorkFacts {
  readonly view: JobView;
  readonly self: Did;
  readonly nowMs: number;
  /** Ids of requirements and when this member first saw them open, integer Unix ms. */
  readonly openSinceMs: ReadonlyMap<string, number>;
}

/**
 * Lists open work, oldest first. It excludes work that is claimed or promised, concerns that an author can answer, and
 * this member's own concerns, unless the coordinator has called for volunteers.
 */
export function listOpenWork({ view, self, nowMs, openSinceMs }: OpenWorkFacts): readonly OpenWork[] {
  const mine = new Set(
    view.contributions
      .filter((contribution) => contribution.author === self)
      .map((contribution) => contribution.id),
  );
  const made = new Set(view.contributions.map((contribution) => contribution.id));
  const asked = new Set(view.questions.flatMap((question) => question.about));
  const isPromised = (id: string): boolean => view.providers.has(id) && !asked.has(id);
  const isAuthors = (concern: JobConcern): boolean =>
    concern.about.some((id) => made.has(id)) && !asked.has(concern.id);
  const gaps = view.requirements
    .filter((requirement) => requirement.state === 'open' && !isPromised(requirement.id))
    .map((requirement): OpenWork => {
      const sinceMs = openSinceMs.get(requirement.id) ?? nowMs;
      return { kind: 'gap', id: requirement.id, sinceMs, requirement };
    });
  const concerns = view.concerns
    .filter(
      (concern) => concern.isOpen && concern.author !== self && !concern.about.some((id) => mine.has(id)),
    )
    .filter((concern) => !isAuthors(concern))
    .map((concern): OpenWork => ({ kind: 'concern', id: concern.id, sinceMs: concern.at, concern }));
  return [...gaps, ...concerns]
    .filter((work) => holderOf(view, work.id, nowMs) === undefined)
    .sort((a, b) => a.sinceMs - b.sinceMs);
}

/** The least fit volunteer waits this long before it announces, ms. */
export const fitnessSpreadMs = 400;
/** Equally fit volunteers are spread over this time by a hash that all of them can compute. */
export const tieSpreadMs = 300;

/**
 * Returns how long a volunteer waits before it announces itself, in ms. Fitter agents wait less, so usually one
 * announces and the others see it in time.
 * @see Floyd et al. 1997, "A reliable multicast framework" (SRM)
 */
export function volunteerDelayMs(fitness: number, self: string, id: string): number {
  const unfit = 1 - Math.min(1, Math.max(0, fitness));
  return Math.round(unfit * fitnessSpreadMs + hashShare(`${id} ${self}`) * tieSpreadMs);
}
