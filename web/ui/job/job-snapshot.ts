/** A job as it stood at one moment, worked out from its entries as its members do it. */
import { passagesPart } from '../../../apps/documents/client/passage.ts';
import { composeAnswer, reportTeam } from '../../../apps/jobs/answer/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { judgeJob } from '../../../protocol/job/job-over.ts';
import { viewJob } from '../../../protocol/job/job-view.ts';
import { listCurrent } from '../../../protocol/job/roles.ts';
import type { JobStory } from '../../../server/web-api/browser/api-types.ts';
import { findHoldUps } from '../../../server/web-api/browser/blockers.ts';

export type JobMoment = ReturnType<typeof momentOf>;

export function momentOf(story: JobStory, atMs: number) {
  const entries = story.entries.filter(({ at }) => at <= atMs);
  const notes = story.notes.filter(({ at }) => at <= atMs);
  const end = story.head.end !== undefined && story.head.end.at <= atMs ? story.head.end : undefined;
  const view = viewJob(entries);
  const contributions = listCurrent(view);
  const offers = notes.filter(({ kind }) => kind === 'offer');
  const over = judgeJob(view, { deadlineAtMs: atMs }, atMs).over!;
  const answer = composeAnswer({
    ...over,
    // Quoted passages need no review.
    unmet: over.unmet.filter(({ id, why }) => why !== 'not-reviewed' || !id.startsWith(passagesPart)),
    view,
    contributions,
    offers: offers.map(({ agent, confidence = 0, similarity, text = '', spent }) => ({
      agent: agent as Did,
      confidence,
      similarity,
      offer: text,
      isAskedFor: spent !== undefined,
    })),
    troubles: notes.flatMap(({ kind, name, text }) =>
      kind === 'declined' && text !== undefined ? `${name}: ${text}` : [],
    ),
    names: new Map(Object.entries(story.who).map(([did, { name }]) => [did as Did, name])),
  });
  return {
    story,
    entries,
    notes,
    offers,
    view,
    end,
    answer,
    teamWork: reportTeam(view),
    files: contributions.flatMap(({ attachments, author }) =>
      attachments.map((file) => ({ ...file, from: author })),
    ),
    holdUps: end === undefined ? findHoldUps(view, entries, atMs) : [],
    // The node keeps only the latest state, and the brief replaces it.
    pooling: view.team === undefined ? story.pooling : undefined,
  };
}
