/**
 * Volunteering for unassigned gaps and concerns. An agent waits (less if it fits better), claims the item, and acts
 * once a majority of the job's witnesses has consented.
 */

import type { Space } from '../../../../client/space/index.ts';
import {
  createAttention,
  listOpenWork,
  type OpenWork,
  volunteerDelayMs,
} from '../../../../protocol/attention/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import type { Claims } from '../member/claims.ts';

export type { OpenWork };

export interface VolunteerComponents {
  readonly space: Pick<Space, 'view'>;
  readonly self: Did;
  readonly claims: Pick<Claims, 'claim' | 'letGo'>;
  /** Returns the agent's fitness for the work, from 0 to 1, or `undefined` if it is outside its domain. */
  readonly fitness: (open: OpenWork) => number | undefined;
  /** Does the open work while this agent holds the claim on it. Resolves with false if it produced nothing. */
  readonly take: (open: OpenWork) => Promise<boolean>;
  readonly onProblem: (error: unknown) => void;
}

export interface VolunteerInit {
  /** How long work is left to the agents that promised it before others volunteer, in ms. @default 400 */
  readonly graceMs?: number;
  /**
   * If true, an agent claims work and starts only after the witnesses consent. Set it to false to measure how much
   * duplicate work this check prevents. @default true
   */
  readonly isRedundancyChecked?: boolean;
  /** The maximum number of open items tracked. The least relevant are dropped and counted. @default 128 */
  readonly capacity?: number;
}

export interface Volunteer {
  /** Re-evaluates the open work after a change. */
  look(): void;
  readonly droppedCount: number;
  stop(): void;
}

/** The maximum number of items in one claim. */
const announcedMax = 64;
/** Changes within this time are handled as one batch, which gives fewer and larger claims. */
const togetherMs = 60;
/** The first delay after a failed claim, and below it the number of times that the delay doubles. */
const retryMs = 250;
const retriesMax = 6;

export function createVolunteer(components: VolunteerComponents, init: VolunteerInit = {}): Volunteer {
  const { space, self, claims, fitness, take, onProblem } = components;
  const graceMs = init.graceMs ?? 400;
  const isChecked = init.isRedundancyChecked ?? true;
  const inbox = createAttention(init.capacity === undefined ? {} : { capacity: init.capacity });
  const openSinceMs = new Map<string, number>();
  /** For each item: the number of failed claims, and the Unix time in ms of the next attempt. */
  const retries = new Map<string, { readonly count: number; readonly atMs: number }>();
  /** Items that this agent has claimed or finished. They are not considered again. */
  const taken = new Set<string>();
  let next: ReturnType<typeof setTimeout> | undefined;
  let pending: ReturnType<typeof setTimeout> | undefined;
  let isStopped = false;

  /** Schedules one evaluation for a burst of changes. */
  function look(): void {
    if (isStopped) return;
    pending ??= setTimeout(lookNow, togetherMs);
  }

  function lookNow(): void {
    pending = undefined;
    if (isStopped) return;
    const nowMs = Date.now();
    const open = listOpen(nowMs);
    const byId = new Map(open.map((work) => [work.id, work]));
    let nextAtMs = Number.POSITIVE_INFINITY;
    for (const work of open) {
      const fit = taken.has(work.id) ? undefined : fitness(work);
      if (fit === undefined) continue;
      const delayMs = volunteerDelayMs(fit, self, work.id);
      const retryAtMs = (retries.get(work.id)?.atMs ?? 0) + delayMs;
      const dueAtMs = isChecked ? Math.max(work.sinceMs + graceMs + delayMs, retryAtMs) : nowMs;
      if (dueAtMs > nowMs) nextAtMs = Math.min(nextAtMs, dueAtMs);
      else inbox.step({ type: 'noticed', id: work.id, relevance: fit, atMs: work.sinceMs });
    }
    for (const effect of inbox.step({ type: 'wanted', count: announcedMax, atMs: nowMs })) {
      if (effect.type === 'attend') {
        claim(effect.ids.map((id) => byId.get(id)).filter((work) => work !== undefined));
      }
    }
    lookAt(nextAtMs, nowMs);
  }

  function listOpen(nowMs: number): readonly OpenWork[] {
    const view = space.view();
    for (const requirement of view.requirements) {
      if (requirement.state !== 'open') openSinceMs.delete(requirement.id);
      else if (!openSinceMs.has(requirement.id)) openSinceMs.set(requirement.id, nowMs);
    }
    return listOpenWork({ view, self, nowMs, openSinceMs });
  }

  /** Look again when an announcement expires, since its work is open again if its agent fell silent. */
  function lookAt(nextAtMs: number, nowMs: number): void {
    clearTimeout(next);
    const ends = space
      .view()
      .intentions.flatMap((intention) => (intention.untilMs > nowMs ? [intention.untilMs] : []));
    const atMs = Math.min(nextAtMs, ...ends);
    if (Number.isFinite(atMs)) next = setTimeout(look, Math.max(5, atMs - nowMs));
  }

  function claim(open: readonly OpenWork[]): void {
    if (open.length === 0) return;
    for (const work of open) taken.add(work.id);
    if (!isChecked) return doAll(open);
    claims
      .claim(open.map((work) => work.id))
      .then((held) => settle(open, held))
      .catch((error: unknown) => {
        for (const work of open) tryLater(work.id);
        onProblem(error);
      });
  }

  /**
   * Retries with exponential backoff, because immediate retries would add to the congestion that caused the failure.
   */
  function tryLater(id: string): void {
    const count = Math.min(retriesMax, (retries.get(id)?.count ?? 0) + 1);
    retries.set(id, { count, atMs: Date.now() + retryMs * 2 ** (count - 1) });
    taken.delete(id);
    look();
  }

  /** Takes the work that this agent has claimed and that is still open. Releases the rest and retries it later. */
  function settle(open: readonly OpenWork[], held: ReadonlySet<string>): void {
    if (isStopped) return;
    const mine = open.filter((work) => held.has(work.id) && isStillOpen(work));
    for (const work of open) if (!mine.includes(work)) tryLater(work.id);
    claims.letGo(open.filter((work) => held.has(work.id) && !mine.includes(work)).map((work) => work.id));
    doAll(mine);
  }

  function isStillOpen(work: OpenWork): boolean {
    const view = space.view();
    return work.kind === 'gap'
      ? view.requirements.some((requirement) => requirement.id === work.id && requirement.state === 'open')
      : view.concerns.some((concern) => concern.id === work.id && concern.isOpen);
  }

  function doAll(open: readonly OpenWork[]): void {
    for (const work of open) {
      take(work).then(
        (isDone) => {
          if (!isDone) claims.letGo([work.id]);
        },
        (error: unknown) => {
          onProblem(error);
          claims.letGo([work.id]);
          tryLater(work.id);
        },
      );
    }
  }

  return {
    look,
    get droppedCount() {
      return inbox.droppedCount;
    },
    stop() {
      isStopped = true;
      clearTimeout(next);
      clearTimeout(pending);
    },
  };
}
