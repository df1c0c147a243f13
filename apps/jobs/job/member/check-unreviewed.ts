/** Makes sure that every contribution is reviewed in the end, at least for its form. */

import type { Space } from '../../../../client/space/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { checkForm } from '../../../../protocol/job/form.ts';
import { type Contribution, isDoubtedBy } from '../../../../protocol/job/job-view.ts';
import { listReviewable, runningIntentions, scoreContext } from '../../../../protocol/job/roles.ts';

interface FormCheckComponents {
  readonly self: Did;
  readonly space: Space;
  readonly signal: AbortSignal;
  /** The contributions that this agent has reviewed. */
  readonly reviewed: Set<string>;
  /** How long a contribution may stay unreviewed before the member with the most context checks it. */
  readonly graceMs: number;
  readonly onProblem: (error: unknown) => void;
}

/** The shortest delay of a check, so that a burst of changes causes one. */
const settleMs = 30;

/** Returns a function that schedules the next check. */
export function createFormCheck({
  self,
  space,
  signal,
  reviewed,
  graceMs,
  onProblem,
}: FormCheckComponents): () => void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  signal.addEventListener('abort', () => clearTimeout(timer));

  function schedule(delayMsMin = settleMs): void {
    const waiting = unreviewed();
    if (waiting.length === 0 || signal.aborted) return;
    const dueAtMs = Math.min(...waiting.map((contribution) => contribution.at)) + graceMs;
    clearTimeout(timer);
    timer = setTimeout(() => void check().catch(onProblem), Math.max(delayMsMin, dueAtMs - Date.now()));
  }

  /** Contributions that no member has reviewed or is reviewing. */
  function unreviewed(): readonly Contribution[] {
    const view = space.view();
    const underReview = new Set(
      runningIntentions(view, Date.now())
        .filter((intention) => intention.agent !== self)
        .flatMap((intention) => intention.about),
    );
    return listReviewable(view).filter((contribution) => {
      const hasNoVerdict = contribution.acceptedBy.length === 0 && contribution.changeWantedBy.length === 0;
      const isLeftToMembers = contribution.fault !== undefined || !view.isReviewRequired;
      return (
        hasNoVerdict &&
        contribution.author !== self &&
        !reviewed.has(contribution.id) &&
        !underReview.has(contribution.id) &&
        !isDoubtedBy(view, contribution.id, self) &&
        isLeftToMembers
      );
    });
  }

  async function check(): Promise<void> {
    const view = space.view();
    const team = space.members().filter((did) => did !== view.asker);
    const ranking = scoreContext(view, team).map((score) => score.agent);
    for (const contribution of unreviewed()) {
      // The best placed member that is not the author checks. The next one steps in when that member stays silent.
      const place = ranking.filter((did) => did !== contribution.author).indexOf(self);
      if (place < 0 || Date.now() < contribution.at + graceMs * (1 + place * 2)) continue;
      reviewed.add(contribution.id);
      await space.post(checkForm(contribution));
    }
    schedule(graceMs);
  }

  return () => schedule();
}
