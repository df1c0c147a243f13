/** How many more keepers may be lost, in a number and in words. */
export interface KeeperCounts {
  readonly keeperCount: number;
  /** Of them, those that do not answer. */
  readonly silentCount: number;
}

/** Below 0 when the majority is gone. */
export function countSpareKeepers({ keeperCount, silentCount }: KeeperCounts): number {
  return Math.floor((keeperCount - 1) / 2) - silentCount;
}

export function describeKeeping(counts: KeeperCounts): string {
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
