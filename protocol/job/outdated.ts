/**
 * Finds contributions whose inputs have since been revised. Their authors must revise or confirm them before the job is
 * complete. A pure function of the view.
 */
import type { Contribution, JobView } from './job-view.ts';
import { listCurrent } from './roles.ts';

export interface Outdated {
  readonly contribution: string;
  /** The time of the newest revision that it does not reflect, integer Unix ms. */
  readonly sinceMs: number;
}

/**
 * Lists the current contributions that meet a requirement but refer to a contribution that was since revised, oldest
 * first.
 */
export function listOutdated(view: JobView): readonly Outdated[] {
  const byId = new Map(view.contributions.map((contribution) => [contribution.id, contribution]));
  const confirmed = new Set(
    view.confirmations.flatMap((confirmation) =>
      confirmation.on.map((on) => `${confirmation.author} ${confirmation.contribution} ${on}`),
    ),
  );
  return listCurrent(view)
    .filter((contribution) => contribution.meets.length > 0)
    .flatMap((contribution) => {
      const unknown = contribution.references
        .map((id) => newestOf(byId, id))
        .filter((newest): newest is Contribution => newest !== undefined)
        .filter(
          (newest) => newest.author !== contribution.author && !contribution.references.includes(newest.id),
        )
        .filter((newest) => !confirmed.has(`${contribution.author} ${contribution.id} ${newest.id}`));
      if (unknown.length === 0) return [];
      return [{ contribution: contribution.id, sinceMs: Math.max(...unknown.map(({ at }) => at)) }];
    });
}

/** Returns the latest revision of a contribution, or `undefined` if it was never revised. */
function newestOf(byId: ReadonlyMap<string, Contribution>, id: string): Contribution | undefined {
  let newest: Contribution | undefined;
  const seen = new Set([id]);
  for (let next = byId.get(id)?.supersededBy; next !== undefined && !seen.has(next);) {
    seen.add(next);
    newest = byId.get(next);
    next = newest?.supersededBy;
  }
  return newest;
}
