/** A simple rule by which the items of a modelled team go to its bidders. */
import type { Did } from '../../protocol/brand.ts';

interface TeamCandidate {
  readonly agent: Did;
  /** By skill. */
  readonly qualities: Readonly<Record<string, number>>;
}

/** Returns each skill's winner: the best quality, divided by one more than the items that its bidder has won. */
export function dealItems(
  candidates: readonly TeamCandidate[],
  skills: readonly string[],
): readonly (Did | undefined)[] {
  const counts = candidates.map(() => 0);
  const winners = new Map<string, Did>();
  const listShares = (skill: string) =>
    candidates.map(({ qualities }, at) => (qualities[skill] ?? 0) / (1 + counts[at]!));

  /** The skill that would lose most without its best bidder chooses first. */
  function findRegret(skill: string): number {
    const [best = 0, second = 0] = listShares(skill).sort((a, b) => b - a);
    return best - second;
  }

  for (const skill of skills.toSorted((a, b) => findRegret(b) - findRegret(a))) {
    const shares = listShares(skill);
    const best = Math.max(0, ...shares);
    if (best === 0) continue;

    const at = shares.indexOf(best);
    counts[at]! += 1;
    winners.set(skill, candidates[at]!.agent);
  }
  return skills.map((skill) => winners.get(skill));
}
