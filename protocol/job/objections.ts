/**
 * Lists the concerns and change requests that an author must answer. Rounds per critic are limited, so that a critic
 * that is never satisfied cannot cause endless LLM calls.
 */
import type { Did } from '../brand.ts';
import type { Contribution, JobConcern, JobView } from './job-view.ts';

/** Revisions of one piece of work per critic. A second rarely helps, so there is no third. */
export const roundsMax = 2;

/** Open concerns and wanted changes about what `author` contributed, oldest first. */
export function listObjections(view: JobView, author: Did): readonly JobConcern[] {
  const mine = view.contributions.filter((contribution) => contribution.author === author);
  const ids = new Set(mine.map((contribution) => contribution.id));
  const concerns = view.concerns.filter(
    (concern) => concern.isOpen && concern.author !== author && concern.about.some((id) => ids.has(id)),
  );
  const changes = mine
    .filter((contribution) => contribution.supersededBy === undefined)
    .flatMap((contribution) => contribution.changes.map((change) => asConcern(change, contribution)));
  return [...concerns, ...changes].sort((a, b) => a.at - b.at);
}

function asConcern(change: Contribution['changes'][number], about: Contribution): JobConcern {
  const { id, author, at, why } = change;
  return {
    id,
    author,
    at,
    content: why,
    severity: 'must',
    about: [about.id],
    isOpen: true,
    closedBy: undefined,
  };
}

/** How many versions of a piece of work `critic` objected to, this one included. */
export function countRounds(view: JobView, contribution: string, critic: Did): number {
  const before = new Map(view.contributions.map((contribution) => [contribution.supersededBy, contribution]));
  const seen = new Set<string>();
  let count = 0;
  let next = view.contributions.find((candidate) => candidate.id === contribution);
  while (next !== undefined && !seen.has(next.id)) {
    const { id, changeWantedBy } = next;
    seen.add(id);
    const isDoubted = view.concerns.some(
      (concern) => concern.author === critic && concern.about.includes(id),
    );
    if (isDoubted || changeWantedBy.includes(critic)) count += 1;
    next = before.get(id);
  }
  return count;
}
