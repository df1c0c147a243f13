/**
 * Divides a run's concurrency among its open shards. A shard gives up only what it has no inputs for, and others get only
 * what no shard can use. So the sum holds, however late a runner hears of its share.
 */

export interface ShardDemand {
  readonly share: number;
  /** The shard's inputs that run now, and all that have not ended. Neither count includes inputs that wait for a person. */
  readonly runningCount: number;
  readonly openCount: number;
  /** The shard cannot be told another share now. */
  readonly isFixed: boolean;
}

/** The shards that run side by side, each on any node. */
export const laneCount = 4;

const sumOf = (counts: readonly number[]) => counts.reduce((sum, count) => sum + count, 0);

/**
 * Returns the shares. The oldest shard comes first.
 * @param expectsMore further shards are about to be added, so none gets more than a lane
 */
export function divideWindow(size: number, shards: readonly ShardDemand[], expectsMore: boolean): number[] {
  const shares = shards.map(({ share, openCount, isFixed }) =>
    isFixed ? share : Math.min(share, openCount),
  );
  const movable = [...shards.keys().filter((at) => !shards[at]!.isFixed)];
  const laneSize = Math.ceil(size / laneCount);

  // Only a window that has shrunk takes shares away.
  let excess = sumOf(shares) - size;
  for (const least of [laneSize, 0]) {
    for (const at of movable.toReversed()) {
      const taken = Math.max(0, Math.min(excess, shares[at]! - least));
      shares[at]! -= taken;
      excess -= taken;
    }
  }

  const heldBy = (at: number) => Math.max(shares[at]!, shards[at]!.runningCount);
  let free = Math.max(0, size - sumOf(shards.map((_, at) => heldBy(at))));
  for (const most of expectsMore ? [laneSize] : [laneSize, size]) {
    for (const at of movable) {
      if (free === 0) return shares;

      const held = heldBy(at);
      shares[at] = Math.max(shares[at]!, Math.min(most, shards[at]!.openCount, held + free));
      free -= heldBy(at) - held;
    }
  }
  return shares;
}
