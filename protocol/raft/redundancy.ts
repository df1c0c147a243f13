/** Computes and describes how many more keeper failures the Raft group can tolerate. */
export interface KeeperCounts {
  readonly keeperCount: number;
  /** The number of keepers that are unreachable. */
  readonly silentCount: number;
}

/** Returns how many more keepers may fail. The result is negative if the majority is already lost. */
export function countSpareKeepers({ keeperCount, silentCount }: KeeperCounts): number {
  return Math.floor((keeperCount - 1) / 2) - silentCount;
}

export function describeRedundancy(counts: KeeperCounts): string {
  const { keeperCount, silentCount } = counts;
  const spare = countSpareKeepers(counts);
  if (keeperCount === 1)
    return 'Kept by one node: work waits while it is down, and is lost with its disk. Three nodes bear the loss of one.';
  const who =
    silentCount === 0
      ? `Kept by ${keeperCount} nodes`
      : `Only ${keeperCount - silentCount} of ${keeperCount} keepers answer`;
  if (spare < 0) return `${who}: jobs and queues wait.`;
  if (spare === 0) return `${who}: jobs and queues stop if one more is lost.`;
  return `${who}: work goes on if any ${spare} of them ${spare === 1 ? 'is' : 'are'} lost.`;
}
