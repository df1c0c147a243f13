/**
 * Runs one expert in one job. On every change it answers objections, reviews what it can, and contributes, one pass at
 * a time. A concern about its own work interrupts a running contribution. Failures are retried with backoff and finally
 * reported as abandoned.
 */

import { createTries } from '../../../../client/internal.ts';
import { type Contribution, isDoubtedBy, type JobConcern } from '../../../../protocol/job/job-view.ts';
import { countRounds, listObjections, roundsMax } from '../../../../protocol/job/objections.ts';
import { listOutdated } from '../../../../protocol/job/outdated.ts';
import { BudgetUsedUp } from '../member/member-budget.ts';
import type { Action, Membership } from '../member/member-types.ts';
import type { Expert, Situation } from './expert-types.ts';

export interface ExpertLoopComponents {
  readonly expert: Expert;
  readonly membership: Membership;
  /** Calls the expert once a concurrency slot and budget are available. */
  readonly call: <T>(call: (now: Situation) => T | Promise<T>, init: CallExpertInit) => Promise<T>;
  readonly post: (actions: readonly Action[]) => Promise<void>;
  /** Requirements that this expert has promised and not yet met. */
  readonly promised: () => readonly string[];
  /** Reports that this expert has no answer to an objection. */
  readonly pass: (objection: JobConcern) => Promise<void>;
}

export interface CallExpertInit {
  readonly signal: AbortSignal;
  readonly lookAgainIn?: (ms: number) => void;
}

export interface ExpertLoop {
  /** Whether the expert gave up: it is asked for nothing more in this job. */
  readonly isOver: boolean;
}

/** Changes within this time are handled as one batch. */
const settleMs = 30;
/**
 * A review that takes longer than this (ms) is announced, so that no member accepts the contribution as unreviewed
 * meanwhile.
 */
const quickReviewMs = 100;
/**
 * After this many failed reviews, the agent leaves reviewing to others and keeps its remaining retries for its own
 * part.
 */
const failedReviewsMax = 2;

export function createExpertLoop(components: ExpertLoopComponents): ExpertLoop {
  const { expert, membership, post } = components;
  const { space, signal: job, heartbeat } = membership;
  const self = membership.agent.did;
  const handled = new Set<string>();
  /** Contributions that the expert was asked about. */
  const judged = new Set<string>();
  let failedReviewCount = 0;
  const tries = createTries();
  let work = new AbortController();
  let isLooking = false;
  let isDirty = false;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let laterTimer: ReturnType<typeof setTimeout> | undefined;
  let pause: { readonly untilMs: number; readonly end: () => void } | undefined;
  /** Why the expert gave up for good. */
  let ended: { readonly reason: unknown } | undefined;
  /** A fingerprint of the job's state when the expert was last asked to contribute. */
  let seen = '';

  function schedule(): void {
    if (job.aborted) return;
    if (isLooking) {
      isDirty = true;
      interruptOnConcern();
      return;
    }
    clearTimeout(timer);
    timer = setTimeout(() => void look(), settleMs);
  }

  function lookAgainIn(ms: number): void {
    clearTimeout(laterTimer);
    laterTimer = setTimeout(() => {
      seen = '';
      schedule();
    }, ms);
  }

  /** Interrupts the running work when a new objection to this agent's work arrives. */
  function interruptOnConcern(): void {
    if (listObjections(space.view(), self).some((objection) => !handled.has(objection.id))) {
      work.abort(new Error('a concern came in'));
    }
  }

  async function look(): Promise<void> {
    if (isLooking || job.aborted) return;
    if (pause !== undefined && Date.now() < pause.untilMs) return;
    isLooking = true;
    isDirty = false;
    work = new AbortController();
    try {
      if (ended === undefined) await workOnce();
      else await membership.giveUp(pending(), ended.reason);
    } catch (error) {
      if (!work.signal.aborted && !job.aborted) await fail(error);
    } finally {
      isLooking = false;
      if (isDirty) schedule();
      else if (!job.aborted) membership.checkUnreviewed();
    }
  }

  async function workOnce(): Promise<void> {
    await answerObjections();
    await reviewOthers();
    await contribute();
    tries.worked();
    pause?.end();
    pause = undefined;
  }

  /**
   * Backs off after a failure and sends heartbeats meanwhile. After the last attempt, reports the expert's part as
   * abandoned.
   */
  async function fail(error: unknown): Promise<void> {
    pause?.end();
    pause = undefined;
    if (error instanceof BudgetUsedUp) {
      if (error.isFinal) ended = { reason: error };
      return membership.giveUp(pending(), error).catch(membership.onProblem);
    }
    membership.onProblem(error);
    const pauseMs = tries.failed(error, Date.now());
    if (pauseMs !== undefined) {
      pause = { untilMs: Date.now() + pauseMs, end: heartbeat.begin(pending, 0) };
      return lookAgainIn(pauseMs);
    }
    ended = { reason: error };
    await membership.giveUp(pending(), error).catch(membership.onProblem);
  }

  /** Lists what other members are waiting for from this expert: promised parts and unanswered objections. */
  function pending(): readonly string[] {
    const objections = listObjections(space.view(), self).filter((objection) => !handled.has(objection.id));
    return [...components.promised(), ...objections.flatMap((objection) => partsOf(objection))];
  }

  /** The objection, and the requirements that it keeps from being met. */
  function partsOf(objection: JobConcern): readonly string[] {
    const about = space
      .view()
      .contributions.filter((contribution) => objection.about.includes(contribution.id));
    return [objection.id, ...about.flatMap((contribution) => contribution.meets)];
  }

  /** Calls the expert and posts the result, sending heartbeats meanwhile. */
  async function ask<T>(
    about: readonly string[],
    call: (situation: Situation) => T | Promise<T>,
    then: (answer: T) => Promise<void>,
    init: { readonly quietMs?: number; readonly signal?: AbortSignal } = {},
  ): Promise<void> {
    const end = heartbeat.begin(() => [...about, ...pending()], init.quietMs);
    try {
      await then(await components.call(call, { signal: init.signal ?? job, lookAgainIn }));
    } finally {
      end();
    }
  }

  async function answerObjections(): Promise<void> {
    for (const objection of listObjections(space.view(), self)) {
      if (handled.has(objection.id)) continue;
      handled.add(objection.id);
      const rounds = Math.max(
        ...objection.about.map((id) => countRounds(space.view(), id, objection.author)),
      );
      if (rounds > roundsMax) {
        const text = `revised it ${roundsMax} times for the same critic`;
        await membership.giveUp(partsOf(objection), text);
        continue;
      }
      try {
        await ask(
          partsOf(objection),
          (now) => expert.resolve?.(objection, now) ?? [],
          (actions) => (actions.length === 0 ? components.pass(objection) : post(actions)),
        );
      } catch (error) {
        // Still to be answered, by the next try.
        handled.delete(objection.id);
        throw error;
      }
    }
  }

  async function reviewOthers(): Promise<void> {
    const review = expert.review?.bind(expert);
    if (review === undefined || failedReviewCount >= failedReviewsMax) return;
    for (const { id } of space.view().contributions) {
      // Other experts may have revised or judged this contribution while this expert reviewed the previous one.
      const contribution = space.view().contributions.find((contribution) => contribution.id === id);
      if (contribution === undefined || !isToReview(contribution)) continue;
      judged.add(id);
      try {
        await ask(
          [id],
          (now) => review(contribution, allowSecondLook(now, id)),
          async (verdict) => {
            if (verdict !== undefined && !membership.reviewed.has(id)) {
              await membership.postVerdict(contribution, verdict);
            }
          },
          { quietMs: quickReviewMs },
        );
      } catch (error) {
        judged.delete(id);
        failedReviewCount += 1;
        throw error;
      }
    }
  }

  /** If the expert calls `lookAgainIn`, it is asked about this item again. */
  function allowSecondLook(now: Situation, id: string): Situation {
    return {
      ...now,
      lookAgainIn(ms) {
        judged.delete(id);
        now.lookAgainIn(ms);
      },
    };
  }

  /**
   * Whether to review a contribution. Each contribution is reviewed once, and the number of rounds per author is
   * limited.
   */
  function isToReview(contribution: Contribution): boolean {
    if (
      contribution.supersededBy !== undefined ||
      contribution.author === self ||
      contribution.fault !== undefined
    ) {
      return false;
    }
    if (membership.reviewed.has(contribution.id) || judged.has(contribution.id)) return false;
    const view = space.view();
    // After requesting a change, the expert reviews again only once the author has responded.
    return !isDoubtedBy(view, contribution.id, self) && countRounds(view, contribution.id, self) <= roundsMax;
  }

  async function contribute(): Promise<void> {
    if (expert.join !== undefined) return;
    const now = describeState();
    if (space.view().goalId === undefined || now === seen) return;
    seen = now;
    try {
      const signal = AbortSignal.any([job, work.signal]);
      await ask(listOwnOutdated(), (now) => expert.contribute(now), post, { signal });
    } catch (error) {
      seen = '';
      throw error;
    }
  }

  /** Heartbeats about these keep the job open while they are rewritten. */
  function listOwnOutdated(): readonly string[] {
    const view = space.view();
    const mine = new Set(
      view.contributions
        .filter((contribution) => contribution.author === self)
        .map((contribution) => contribution.id),
    );
    return listOutdated(view).flatMap(({ contribution }) => (mine.has(contribution) ? [contribution] : []));
  }

  /**
   * A key that changes whenever the expert may have something new to contribute. Other members' intentions do not
   * count.
   */
  function describeState(): string {
    const { entryCount, intentions } = space.view();
    return `${entryCount - intentions.length} ${space.members().length}`;
  }

  membership.onChange(schedule);
  job.addEventListener('abort', () => {
    clearTimeout(timer);
    clearTimeout(laterTimer);
    pause?.end();
    work.abort(new Error('the job is over'));
  });
  return {
    get isOver() {
      return ended !== undefined;
    },
  };
}
