/** Who should keep the rows: facts in, one change out. One at a time, so that old and new majorities always overlap. */
import type { NodeId } from '../brand.ts';

export interface KeeperFacts {
  readonly keepers: readonly NodeId[];
  /** Keepers that have been silent for long. */
  readonly gone: readonly NodeId[];
  /** Keepers that an operator has removed from the mesh: nobody waits for them. */
  readonly removed: readonly NodeId[];
  /** Other nodes that could keep, best first. */
  readonly spare: readonly NodeId[];
}

export const keepersMax = 5;
/** Silence never takes a group below three: a keeper that comes back makes it whole again. */
const shrunkMin = 3;

/** An even number bears no more losses than the odd one below it, so the group aims at one, three or five. */
export function planKeepers({ keepers, gone, removed, spare }: KeeperFacts): {
  add?: NodeId;
  remove?: NodeId;
} {
  if (removed[0] !== undefined) return { remove: removed[0] };
  const liveCount = keepers.length - gone.length;
  const possible = Math.min(keepersMax, liveCount + spare.length);
  const wanted = possible % 2 === 0 ? possible - 1 : possible;
  if (gone[0] !== undefined && keepers.length > Math.max(shrunkMin, wanted)) return { remove: gone[0] };
  return spare[0] !== undefined && liveCount < wanted ? { add: spare[0] } : {};
}

export function isMajority(keepers: readonly NodeId[], counts: (keeper: NodeId) => boolean): boolean {
  return keepers.filter(counts).length * 2 > keepers.length;
}
