/**
 * Plans membership changes of the Raft group, whose voting members are called keepers. It changes one member at a time,
 * so that old and new majorities always overlap.
 */
import type { NodeId } from '../brand.ts';

export interface KeeperFacts {
  readonly keepers: readonly NodeId[];
  /** Keepers that have been unreachable for a long time. */
  readonly gone: readonly NodeId[];
  /** Keepers that an operator has removed from the mesh. They are dropped without waiting. */
  readonly removed: readonly NodeId[];
  /** Other nodes that could become keepers, best first. */
  readonly spare: readonly NodeId[];
}

export const keepersMax = 5;
/** Unreachable keepers never shrink the group below three, so a returning keeper restores its fault tolerance. */
const shrunkMin = 3;

/**
 * Returns the next membership change. It aims for one, three or five keepers, since an even size adds no fault
 * tolerance.
 */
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
