/** Counts what each agent does in jobs, from which its roles are detected. */
import { detectRoles, type ObservedConduct } from '../../../discovery/learning/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { BoundedMap } from '../../../protocol/collections/bounded.ts';
import type { JobView } from '../../../protocol/job/job-view.ts';
import { rescuersOf } from './team-record.ts';

const behaviourMax = 2_000;

type Mutable<T> = {
  -readonly [Key in keyof T]: T[Key] extends Readonly<Record<string, number>>
    ? Record<string, number>
    : T[Key];
};

export function watchRoles() {
  const behaviours = new BoundedMap<Did, Mutable<ObservedConduct>>(behaviourMax);

  function noteBehaviours(view: JobView): void {
    const authors = new Map(view.contributions.map((contribution) => [contribution.id, contribution.author]));
    for (const contribution of view.contributions) {
      const mine = behaviourOf(contribution.author);
      if (contribution.changeWantedBy.length === 0 && contribution.supersededBy === undefined) {
        for (const skill of contribution.meets) mine.doneBySkill[skill] = (mine.doneBySkill[skill] ?? 0) + 1;
      }
      for (const reference of contribution.references) {
        const led = authors.get(reference);
        if (led !== undefined && led !== contribution.author) behaviourOf(led).ledCount += 1;
      }
    }
    for (const agent of rescuersOf(view)) behaviourOf(agent).rescuedCount += 1;
    for (const concern of view.concerns) {
      const settler = concern.closedBy === undefined ? undefined : authors.get(concern.closedBy);
      const isAbout = concern.about.some((id) => authors.get(id) === settler);
      if (settler !== undefined && settler !== concern.author && !isAbout) {
        behaviourOf(settler).settledCount += 1;
      }
    }
  }

  function behaviourOf(agent: Did): Mutable<ObservedConduct> {
    const known = behaviours.get(agent) ?? {
      agent,
      ledCount: 0,
      doneBySkill: {},
      rescuedCount: 0,
      settledCount: 0,
    };
    behaviours.delete(agent);
    behaviours.set(agent, known);
    return known;
  }

  return { noteBehaviours, listRoles: () => detectRoles([...behaviours.values()]) };
}
