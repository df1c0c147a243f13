/** Describes claims, and who supports or disputes them. Each node that has the graph logs the same edits. */
import { type LoggedEvent, nameIn, type Sentence } from './entry.ts';
import { createRecentMap } from './recent-map.ts';
import { listedMax } from './work-step.ts';

export function createClaimDescriber(): (event: LoggedEvent) => readonly Sentence[] {
  const edits = createRecentMap<true>();
  /** By claim and stance. */
  const counts = createRecentMap<number>();

  return (event) => {
    const { agent, entity, stance, at, text = '(erased or unavailable)' } = event;
    const edit = `${agent} ${entity} ${stance} ${at}`;
    if (edits.has(edit)) return [];
    edits.set(edit, true);

    const who = nameIn(event, agent);
    if (stance === undefined) return [{ kind: 'claim', who, what: `claims: ${text}` }];

    const earlierCount = counts.get(`${entity} ${stance}`) ?? 0;
    counts.set(`${entity} ${stance}`, earlierCount + 1);
    if (earlierCount > listedMax) return [];
    return earlierCount < listedMax
      ? [{ kind: 'claim', who, what: `${stance}s the claim: ${text}` }]
      : [{ kind: 'claim', who: 'more agents', what: `${stance} the claim: ${text}` }];
  };
}
