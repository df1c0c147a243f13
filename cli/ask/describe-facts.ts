/** A job's pooled facts as a tree, in which each fact stands below the one that led to it. */
import { printableLine } from '../../protocol/formatting/printable.ts';
import type { EarlierJob } from './earlier-job.ts';

type Facts = NonNullable<NonNullable<EarlierJob['team']>['facts']>;

/** `only` has the positions of the facts to show. */
export function describeFacts(facts: Facts, only?: ReadonlySet<number>): readonly string[] {
  const below = (from: number | undefined, indent: string): readonly string[] =>
    facts.flatMap(({ by, place, text, clue, disputes = -1 }, at) => {
      if (clue !== from || only?.has(at) === false) return [];
      const source = place === undefined ? by : `${by} (${place})`;
      const critics = facts.filter((other) => other.disputes === at).map((other) => other.by);
      const marks = [
        facts[disputes] ? ` [disputes ${facts[disputes].by}]` : '',
        critics.length > 0 ? ` [disputed by ${critics.join(', ')}]` : '',
      ];
      const line = printableLine(`${source}: ${text}${marks.join('')}`, 4_000);
      return [`${indent}└ ${line}`, ...below(at, `${indent}  `)];
    });
  return below(undefined, '');
}

/** The positions of these facts, of the facts that dispute them, and of all facts that led to either kind. */
export function listRelated(facts: Facts, positions: readonly number[]): ReadonlySet<number> {
  const related = new Set(
    [...facts.keys()].filter(
      (at) => positions.includes(at) || positions.includes(facts[at]!.disputes ?? NaN),
    ),
  );
  for (const at of related) if (facts[at]?.clue !== undefined) related.add(facts[at].clue);
  return related;
}
