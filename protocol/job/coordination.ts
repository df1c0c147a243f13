/**
 * Plans a job's coordination, as pure functions of the view. The coordinator integrates parts, calls for volunteers and
 * closes the job, but gives no orders. The member with the most context holds a lease, which it renews in the space. If
 * it dies, the next member takes over.
 *
 * The lease is advisory: two members may briefly both hold it, which is harmless. Work that must not be duplicated
 * needs a claim (`claims.ts`).
 */
import type { Did } from '../brand.ts';
import type { Contribution, JobConcern, JobView } from './job-view.ts';
import {
  type ContextScore,
  coordinate,
  holderOf,
  listCurrent,
  runningIntentions,
  scoreContext,
} from './roles.ts';
import { teamAnswer } from './team.ts';

/** The coordinator's lease, short enough to notice its failure within seconds. */
export const leaseMs = 3_000;
const renewedMs = leaseMs / 2;
/** A lead's lease is longer, because a needless takeover costs LLM calls and an LLM may be using all cores. */
export const leadLeaseMs = 10_000;
/** Each lower bidder waits this much longer for a vacant lead. */
const leadPlaceMs = 2_000;
/** After this many leads have failed, the cause is most likely shared, such as one model server. */
const failedLeadsMax = 3;
/** Each lower context rank waits this much longer before taking a vacant lease. */
export const placeMs = 300;
/** The lead in context score needed to take over the lease, which prevents flapping. */
const leadMin = 0.02;
/** A job is stalled after this long without entries or announced work. */
export const stillMs = 1_500;
/**
 * The coordinator integrates after all parts have been ready this long. It is shorter than the quiet period that ends a
 * job.
 */
export const looseMs = 400;
/** How long an online author has to respond to a concern. */
const unansweredMs = 10_000;
/** A contribution that refers to at least this share of the other parts counts as integrating them. */
const togetherShare = 0.5;

export interface CoordinationFacts {
  readonly view: JobView;
  readonly self: Did;
  /** The agents that may coordinate: all members except the requester. */
  readonly members: readonly Did[];
  /** Members that are known to be off the mesh. */
  readonly gone: ReadonlySet<Did>;
  readonly nowMs: number;
}

export interface CoordinationPlan {
  /** Announce the lease, again or for the first time, or end it at once. */
  readonly lease: 'take' | 'release' | undefined;
  readonly isHolder: boolean;
  /** The time of the next evaluation if no entry arrives before, in Unix ms. */
  readonly nextLookAtMs: number;
}

/** Decides whether this member should take, renew or hand over the coordinator lease. */
export function planCoordination(facts: CoordinationFacts): CoordinationPlan {
  const { view, self, members, gone, nowMs } = facts;
  if (view.providers.has(teamAnswer.id)) return planLead(facts);
  const ranking = scoreContext(view, members).filter((score) => !gone.has(score.agent));
  const holder = holderOf(view, coordinate, nowMs);
  if (holder === self) return keepLease(facts, ranking);
  const place = ranking.findIndex((score) => score.agent === self);
  if (view.goalId === undefined || place < 0) {
    return { lease: undefined, isHolder: false, nextLookAtMs: nowMs + leaseMs };
  }
  // The next in context waits until the lease has ended, the one after it a little longer.
  const endMs = holder === undefined ? vacantSinceMs(view, nowMs) : leaseEndMs(view, holder, nowMs);
  const dueMs = endMs + place * placeMs;
  const isDue = holder === undefined && nowMs >= dueMs;
  if (isDue) return { lease: 'take', isHolder: true, nextLookAtMs: nowMs + renewedMs };
  return { lease: undefined, isHolder: false, nextLookAtMs: Math.max(dueMs, nowMs + 1) };
}

/** With LLM members the best bidder takes the lease at once, and keeps the lease until this bidder dies or gives up. */
function planLead({ view, self, members, nowMs }: CoordinationFacts): CoordinationPlan {
  const holder = holderOf(view, coordinate, nowMs);
  const place = listLeads(view)
    .filter((did) => members.includes(did))
    .indexOf(self);
  if (place < 0) {
    return { lease: holder === self ? 'release' : undefined, isHolder: false, nextLookAtMs: nowMs + leaseMs };
  }
  const ends = view.intentions
    .filter((intention) => intention.about.includes(coordinate))
    .map((intention) => intention.untilMs);
  const vacantAtMs = ends.at(-1) ?? (place === 0 ? nowMs : view.lastEntryAt);
  const freeAtMs = holder === undefined ? vacantAtMs : leaseEndMs(view, holder, nowMs);
  const dueMs = holder === self ? freeAtMs - 0.7 * leadLeaseMs : freeAtMs + place * leadPlaceMs;
  if (nowMs >= dueMs) return { lease: 'take', isHolder: true, nextLookAtMs: nowMs + renewedMs };
  return { lease: undefined, isHolder: holder === self, nextLookAtMs: dueMs };
}

/** The members that may still lead, the best bidder first. */
export function listLeads(view: JobView): readonly Did[] {
  const failed = view.gaveUps.filter((gaveUp) => gaveUp.about.includes(teamAnswer.id));
  if (failed.length >= failedLeadsMax || failed.some((gaveUp) => gaveUp.isOutOfBudget)) return [];
  return (view.providers.get(teamAnswer.id) ?? []).filter(
    (did) => !failed.some((gaveUp) => gaveUp.agent === did),
  );
}

function keepLease(
  { view, self, nowMs }: CoordinationFacts,
  ranking: readonly ContextScore[],
): CoordinationPlan {
  const own = ranking.find((score) => score.agent === self)?.score ?? 0;
  const isOvertaken = (ranking[0]?.score ?? 0) - own >= leadMin;
  if (isOvertaken) return { lease: 'release', isHolder: false, nextLookAtMs: nowMs + placeMs };
  const renewAtMs = leaseEndMs(view, self, nowMs) - renewedMs;
  const isDue = nowMs >= renewAtMs;
  return {
    lease: isDue ? 'take' : undefined,
    isHolder: true,
    nextLookAtMs: isDue ? nowMs + renewedMs : renewAtMs,
  };
}

export interface Duties {
  /** Requirements and concerns that no member is working on or has been asked about. */
  readonly ask: readonly string[];
  /** Items to give up, because a call for volunteers went unanswered. */
  readonly close: { readonly missing: readonly string[]; readonly concerns: readonly string[] } | undefined;
  /** Parts that no member has integrated. */
  readonly integrate: readonly Contribution[];
  /** Integer Unix ms. */
  readonly nextLookAtMs: number;
}

/** Lists the coordinator's current duties. Work promised by a member that is not in `gone` is waited for. */
export function planDuties({ view, gone, nowMs }: CoordinationFacts): Duties {
  const stillAtMs = lastSignAtMs(view, gone) + stillMs;
  const looseAtMs = view.lastEntryAt + looseMs;
  const hopeless = listHopeless(view, gone, nowMs);
  const asked = new Set(view.questions.flatMap((question) => question.about));
  const closed = new Set(view.closings.flatMap((closing) => [...closing.missing, ...closing.concerns]));
  const all = [...hopeless.missing, ...hopeless.concerns].filter((id) => !closed.has(id));
  const isStill = nowMs >= stillAtMs;
  const ask = isStill ? all.filter((id) => !asked.has(id)) : [];
  const isAsked = all.length > 0 && all.every((id) => asked.has(id));
  const left = (ids: readonly string[]) => ids.filter((id) => !closed.has(id));
  const isDone = view.requirements.every(
    (requirement) => requirement.state !== 'open' || closed.has(requirement.id),
  );
  return {
    ask,
    close:
      isStill && isAsked ? { missing: left(hopeless.missing), concerns: left(hopeless.concerns) } : undefined,
    integrate: isDone && nowMs >= looseAtMs ? listLoose(view) : [],
    nextLookAtMs: Math.min(...[stillAtMs, looseAtMs, nowMs + stillMs].filter((atMs) => atMs > nowMs)),
  };
}

/**
 * Items that need a new volunteer: no one is working on them, and everyone who promised them has left, given up, or is
 * blocked by another such item.
 */
export function listHopeless(
  view: JobView,
  gone: ReadonlySet<Did>,
  nowMs: number,
): { readonly missing: readonly string[]; readonly concerns: readonly string[] } {
  const running = runningIntentions(view, nowMs).filter((intention) => !gone.has(intention.agent));
  const isAtWork = (id: string): boolean => running.some((intention) => intention.about.includes(id));
  const authors = new Map(view.contributions.map((contribution) => [contribution.id, contribution.author]));
  const open = view.requirements.filter(
    (requirement) => requirement.state !== 'met' && !isAtWork(requirement.id),
  );
  const made = new Set(listCurrent(view).flatMap((contribution) => contribution.meets));
  const gaveUp = new Set(view.gaveUps.flatMap((gaveUp) => gaveUp.about.map((id) => `${gaveUp.agent} ${id}`)));
  const hopeless = new Set<string>();
  const isHopeless = (id: string): boolean => {
    const by = view.providers.get(id) ?? [];
    const makers =
      open
        .find((status) => status.id === id)
        ?.contributions.map((contribution) => authors.get(contribution)!) ?? [];
    // Made and not accepted: that waits for a reviewer, or for its author, as long as there is one.
    if (makers.some((agent) => !gone.has(agent) && !gaveUp.has(`${agent} ${id}`))) return false;
    return by.every(
      (agent) =>
        gone.has(agent) ||
        gaveUp.has(`${agent} ${id}`) ||
        view.blocked.some(
          (blocker) =>
            blocker.agent === agent &&
            blocker.about.includes(id) &&
            blocker.on.some((on) => {
              const isUnobtainable = hopeless.has(on) || !view.providers.has(on);
              return !made.has(on) && !isAtWork(on) && isUnobtainable;
            }),
        ),
    );
  };
  for (let isNew = true; isNew;) {
    isNew = false;
    for (const { id } of open) {
      if (!hopeless.has(id) && isHopeless(id)) {
        hopeless.add(id);
        isNew = true;
      }
    }
  }
  const isAuthorGone = (id: string): boolean => !authors.has(id) || gone.has(authors.get(id)!);
  const isLeft = (concern: JobConcern): boolean =>
    concern.about.some((id) => gaveUp.has(`${authors.get(id)} ${concern.id}`));
  const concerns = view.concerns
    .filter((concern) => concern.isOpen && concern.severity !== 'note' && !isAtWork(concern.id))
    .filter(
      (concern) => nowMs - concern.at >= unansweredMs || concern.about.every(isAuthorGone) || isLeft(concern),
    )
    .map((concern) => concern.id);
  return { missing: [...hopeless], concerns };
}

/**
 * Ids given up by a coordinator while it held the lease, plus parts whose only provider was an outside agent that gave
 * up.
 */
export function listGivenUp(view: JobView): ReadonlySet<string> {
  const valid = view.closings.filter((closing) => {
    const then = view.intentions.filter((intention) => intention.at <= closing.at);
    return holderOf({ ...view, intentions: then }, coordinate, closing.at) === closing.author;
  });
  const hired = view.gaveUps.filter((gaveUp) => gaveUp.isHired);
  const isAlone = (id: string): boolean =>
    (view.providers.get(id) ?? []).every((agent) =>
      hired.some((gaveUp) => gaveUp.agent === agent && gaveUp.about.includes(id)),
    );
  return new Set([
    ...valid.flatMap((closing) => [...closing.missing, ...closing.concerns]),
    ...hired.flatMap((gaveUp) => gaveUp.about).filter(isAlone),
    ...(view.providers.has(teamAnswer.id) && listLeads(view).length === 0 ? [teamAnswer.id] : []),
  ]);
}

/** Returns the parts to integrate, unless one contribution already references enough of the others. */
export function listLoose(view: JobView): readonly Contribution[] {
  const all = listCurrent(view);
  const parts = all.filter((contribution) => contribution.meets.length > 0);
  const isTogether = all.some((contribution) => {
    const others = parts.filter((part) => part !== contribution);
    const referred = others.filter((part) => contribution.references.includes(part.id));
    return others.length > 0 && referred.length >= others.length * togetherShare;
  });
  return parts.length < 2 || isTogether ? [] : parts;
}

function leaseEndMs(view: JobView, holder: Did | undefined, nowMs: number): number {
  const held = runningIntentions(view, nowMs).find(
    (intention) => intention.agent === holder && intention.about.includes(coordinate),
  );
  return held?.untilMs ?? nowMs;
}

/** Returns when the lease became vacant. Before any contribution, members rank by name and need not hurry. */
function vacantSinceMs(view: JobView, nowMs: number): number {
  const ends = view.intentions
    .filter((intention) => intention.about.includes(coordinate) && intention.untilMs <= nowMs)
    .map((intention) => intention.untilMs);
  const first = view.contributions[0];
  return Math.max(first === undefined ? view.lastEntryAt + stillMs : first.at, ...ends);
}

/** The time of the last entry, or the end of the latest work announced by a live member. */
function lastSignAtMs(view: JobView, gone: ReadonlySet<Did>): number {
  const ends = view.intentions
    .filter(
      (intention) =>
        !gone.has(intention.agent) && !intention.about.some((id) => [coordinate, teamAnswer.id].includes(id)),
    )
    .map((intention) => intention.at);
  return Math.max(view.lastEntryAt, ...ends);
}
