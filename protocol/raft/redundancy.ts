/** Computes and describes how many more failures the replicated log can tolerate. */
import type { ExternalLog } from './messages.ts';

export interface KeeperCounts {
  readonly keeperCount: number;
  /** The number of keepers that are unreachable. */
  readonly silentCount: number;
  /** Set if the log is in NATS JetStream. */
  readonly external?: ExternalLog | undefined;
}

/** Returns how many more nodes may fail. The result is negative if the majority is already lost. */
export function countSpareKeepers({ keeperCount, silentCount, external }: KeeperCounts): number {
  if (external !== undefined) return (external.standbyCount ?? 0) - silentCount;
  return Math.floor((keeperCount - 1) / 2) - silentCount;
}

export function describeRedundancy(counts: KeeperCounts): string {
  const { keeperCount, silentCount, external } = counts;
  if (external !== undefined) {
    const { replicaCount = 1, offlineCount = 0, standbyCount = 0 } = external;
    const servers = `${replicaCount} server${replicaCount === 1 ? '' : 's'}`;
    const offline = offlineCount === 0 ? '' : ` (${offlineCount} offline)`;
    const standbys = standbyCount === 1 ? '1 other node' : `${standbyCount || 'no'} other nodes`;
    return `Stored in NATS JetStream on ${servers}${offline}: ${standbys} can take over from the leader.`;
  }
  const spare = countSpareKeepers(counts);
  if (keeperCount === 1) {
    return 'Stored on one node: work waits while that node is down, and is lost if its disk fails. Three nodes tolerate the loss of one.';
  }
  const who =
    silentCount === 0
      ? `Stored on ${keeperCount} nodes`
      : `Only ${keeperCount - silentCount} of ${keeperCount} keepers answer`;
  if (spare < 0) return `${who}: jobs and queues wait.`;
  if (spare === 0) return `${who}: jobs and queues stop if one more is lost.`;
  return `${who}: work continues if any ${spare} of them ${spare === 1 ? 'is' : 'are'} lost.`;
}
