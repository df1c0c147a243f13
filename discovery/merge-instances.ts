/** Gives the instances of one agent one place in a search. */
import type { Did } from '../protocol/brand.ts';
import type { Hit, SkillAnswer } from './query.ts';

/**
 * Keeps one hit for each capability of an identity. The same instance stands for it in the whole answer: the viewer, if it is
 * one, and otherwise one with the best score.
 * @param draw a number in [0, 1) that chooses among equal instances, which balances their work
 */
export function mergeInstances(parts: readonly SkillAnswer[], viewer: Did, draw: number): SkillAnswer[] {
  const byIdentity = Map.groupBy(
    parts.flatMap(({ hits }) => hits),
    ({ identity }) => identity,
  );

  function choose(hits: readonly Hit[]): Did {
    if (hits.some(({ agent }) => agent === viewer)) return viewer;

    const best = hits.filter(({ score }) => score === hits[0]!.score);
    return best[Math.floor(draw * best.length)]!.agent;
  }

  function merge(same: readonly Hit[]): Hit {
    const first = same[0]!;
    if (first.identity === undefined) return first;

    const chosen = choose(byIdentity.get(first.identity)!);
    const instances = same.map(({ agent, node, score }) => ({ agent, node, score }));
    return { ...(same.find(({ agent }) => agent === chosen) ?? first), instances };
  }

  return parts.map((part) => {
    const groups = Map.groupBy(part.hits, (hit) => `${hit.identity ?? hit.agent} ${hit.capability}`);
    return { ...part, hits: [...groups.values()].map(merge) };
  });
}
