/** The metrics of a world that models connections. */
import type { ConnectionModel } from '../network/connections.ts';

export const costMetrics = {
  bytesPerNodeSecond: 'bytes that a node sends in a second of the run phase, with all headers',
  bytesPerNodeSecondMax: 'the same for the node that sends most',
  packetsPerNodeSecond: 'messages that a node sends or relays in a second of the run phase',
  connectionsPerNode: 'open connections of a node at the end of the run phase',
  connectionsPerNodeMax: 'the same for the node that has most',
  evictions: 'connections that full nodes closed in the run phase',
} as const;

/** Starts to measure. The returned function gives the metrics for the `elapsedMs` since then. */
export function meterCost(
  model: ConnectionModel,
): (elapsedMs: number) => Record<keyof typeof costMetrics, number> {
  model.chargeKeepAlive();
  const bytesBefore = [...model.sentBytes];
  const countsBefore = [...model.sentCounts];
  const evictedBefore = model.evictedCount;
  const mean = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0) / values.length;
  const most = (values: readonly number[]) => values.reduce((best, value) => Math.max(best, value), 0);
  return (elapsedMs) => {
    model.chargeKeepAlive();
    const seconds = Math.max(1, elapsedMs) / 1_000;
    const bytes = bytesBefore.map((before, node) => (model.sentBytes[node]! - before) / seconds);
    const connections = bytesBefore.map((_, node) => model.countOf(node));
    return {
      bytesPerNodeSecond: mean(bytes),
      bytesPerNodeSecondMax: most(bytes),
      packetsPerNodeSecond: mean(
        countsBefore.map((before, node) => (model.sentCounts[node]! - before) / seconds),
      ),
      connectionsPerNode: mean(connections),
      connectionsPerNodeMax: most(connections),
      evictions: model.evictedCount - evictedBefore,
    };
  };
}
