/**
 * Plans membership changes of the Raft group, whose voting members are called keepers. It changes one member at a time,
 * so that old and new majorities always overlap.
 */
import type { NodeId } from '../brand.ts';

export interface KeeperFacts {
  /** The current voting members. The leader comes last, so it is removed last. */
  readonly keepers: readonly NodeId[];
  /** Keepers that do not answer at present. */
  readonly silent: readonly NodeId[];
  /** Keepers that have been unreachable for a long time. */
  readonly gone: readonly NodeId[];
  /** Keepers that an operator has removed from the mesh. They are dropped without waiting. */
  readonly removed: readonly NodeId[];
  /** Keepers that have opted out, or that the setting `keepers` no longer names. They are replaced, then dropped. */
  readonly retiring: readonly NodeId[];
  /** Keepers that are shutting down, or have done so. */
  readonly leaving: readonly NodeId[];
  /** Other nodes that could become keepers, best first. */
  readonly spare: readonly NodeId[];
  /** The value of a node's label `zone`. */
  readonly zoneOf?: ((node: NodeId) => string | undefined) | undefined;
}

export const keepersMax = 5;
/** Unreachable keepers never shrink the group below three, so a returning keeper restores its fault tolerance. */
const shrunkMin = 3;

/**
 * Returns the next membership change. The plan aims for one, three or five keepers, since an even size adds no
 * fault tolerance.
 */
export function planKeepers(facts: KeeperFacts): { add?: NodeId; remove?: NodeId } {
  const { keepers, silent, gone, removed, retiring, leaving, spare } = facts;
  if (removed[0] !== undefined) return { remove: removed[0] };
  // Without a majority no change could commit, and an uncommitted one can make the next election harder.
  if (!isMajority(keepers, (node) => !silent.includes(node))) return {};
  const isStaying = (node: NodeId) => !silent.includes(node) && !leaving.includes(node);
  // A shutdown shrinks the group only if the majority would be lost. A rolling restart thus changes nothing.
  if (leaving.length > 0 && keepers.some(isStaying) && !isMajority(keepers, isStaying)) {
    return { remove: silent[0] ?? leaving[0]! };
  }
  const live = keepers.filter((node) => !gone.includes(node) && !retiring.includes(node));
  const liveCount = live.length;
  const possible = Math.min(keepersMax, liveCount + spare.length);
  const wanted = possible % 2 === 0 ? possible - 1 : possible;
  if (gone[0] !== undefined && keepers.length > Math.max(shrunkMin, wanted)) return { remove: gone[0] };
  const countInZone = (node: NodeId) =>
    live.filter((keeper) => facts.zoneOf?.(keeper) === facts.zoneOf?.(node)).length;
  const zoned = spare.filter((node) => facts.zoneOf?.(node)).sort((a, b) => countInZone(a) - countInZone(b));
  const best = zoned[0] ?? spare[0];
  if (best !== undefined && liveCount < wanted) return { add: best };
  if (liveCount === keepers.length && keepers.every((node) => isStaying(node) && facts.zoneOf?.(node))) {
    // A keeper moves to an emptier zone in two changes, of which the first adds.
    const crowded = keepers.toSorted((a, b) => countInZone(b) - countInZone(a))[0]!;
    if (liveCount > Math.max(shrunkMin, wanted)) return { remove: crowded };
    const add = zoned.find((node) => countInZone(node) + 1 < countInZone(crowded));
    if (add !== undefined) return { add };
  }
  const hasSuccessor = keepers.some((node) => isStaying(node) && !retiring.includes(node));
  const remove = retiring.find((node) => isMajority(keepers.toSpliced(keepers.indexOf(node), 1), isStaying));
  return hasSuccessor && remove !== undefined ? { remove } : {};
}

export function isMajority(keepers: readonly NodeId[], counts: (keeper: NodeId) => boolean): boolean {
  return keepers.filter(counts).length * 2 > keepers.length;
}
