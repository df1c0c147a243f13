/** Builds the result of an ended job from its space. */

import type { Space } from '../../../../client/space/index.ts';
import type { Bidding } from '../../../../protocol/job/bidding.ts';
import { readJobMessage } from '../../../../protocol/job/messages.ts';
import { listUnread } from '../../../../protocol/job/offer.ts';
import { listCurrent, scoreContext } from '../../../../protocol/job/roles.ts';
import { judgeEnd } from '../../../../protocol/job/verdict.ts';
import { isPrivateJob } from '../../../../protocol/privacy/index.ts';
import { findDeliverable } from '../../answer/index.ts';
import type { AskInit, JobResult } from './ask-types.ts';

/**
 * Decides how the job has ended. Call it before the end is stored. `troubles` are the failures of the LLMs that
 * should have led the job.
 */
export function judgeJob(
  { on }: AskInit,
  space: Space,
  { end, offers, troubles }: Pick<JobResult, 'end' | 'troubles'> & Pick<Bidding, 'offers'>,
): JobResult['end'] {
  const { files, team } = space.view();
  return judgeEnd(end, {
    unread: listUnread(files, [...offers.values()]),
    troubles,
    // A request that selects machines needs all of them. Any other must not fail whenever a colleague's laptop is off.
    unanswered: on === undefined ? [] : team?.checked?.unanswered,
  });
}

export function describeResult(
  space: Space,
  facts: { readonly startedAtMs: number } & Pick<Bidding, 'offers' | 'names'> &
    Pick<JobResult, 'id' | 'end' | 'unmet' | 'openConcerns' | 'outdated' | 'troubles'>,
): JobResult {
  const view = space.view();
  const contributions = listCurrent(view);
  const offers = [...facts.offers.values()];
  const unread = listUnread(view.files, offers);
  return {
    id: facts.id,
    space: space.id,
    end: judgeEnd(facts.end, { unread }),
    unmet: facts.unmet.map((unmet) => ({
      ...(unmet.why === 'missing' ? findLastDoing(space, unmet.id) : {}),
      ...unmet,
    })),
    openConcerns: facts.openConcerns,
    outdated: facts.outdated,
    unread,
    troubles: facts.troubles ?? [],
    offers,
    contributions,
    deliverable: findDeliverable({ view, contributions, offers }),
    context: scoreContext(view, space.members()),
    isCacheable:
      !isPrivateJob(view) &&
      view.contributions.every((contribution) => contribution.cacheable === true) &&
      view.team?.isImpure !== true &&
      // Documents change, and their owners need not be members whose versions the cache compares.
      (view.team?.passages ?? view.team?.searchNotes ?? view.team?.checked) === undefined &&
      view.team?.conversation === undefined,
    names: facts.names,
    view,
    durationMs: Date.now() - facts.startedAtMs,
  };
}

/** Returns the last reported activity of the agent that owed a missing part, such as waiting for approval. */
function findLastDoing(space: Space, part: string): { readonly reason: string } | undefined {
  const makers: readonly string[] = space.view().providers.get(part) ?? [];
  const reports = space.entries().flatMap((entry) => {
    const { doing } = readJobMessage(entry);
    if (doing === undefined || !makers.includes(entry.from)) return [];
    return [{ reason: `last heard of ${entry.name ?? entry.from.slice(-8)}: ${doing.slice(0, 300)}` }];
  });
  return reports.at(-1);
}
