/**
 * The time of stored work. A deadline that has ended cannot be undone, so a leader does not trust its own clock. It uses
 * the median clock of the nodes that could lead in its place. The other nodes cannot move that time, even if they are
 * the majority.
 */
import type { NodeId } from '../../../protocol/brand.ts';
import { limits } from '../../../protocol/limits.ts';
import { chooseMedian } from '../../../protocol/machines/clocks.ts';
import type { PeerCore } from '../core/index.ts';

export interface LeaderClock {
  /** How far this node's clock is ahead of the leaders' median time. */
  clockErrorMs(): number;
  /** Whether a node's clock is too far from the leaders' median time to exchange messages. */
  isClockOff(node: NodeId): boolean;
}

export function createLeaderClock({ clocks }: PeerCore, listLeaders: () => Iterable<NodeId>): LeaderClock {
  let judged = { errorMs: 0, steppedMs: 0 };

  function clockErrorMs(): number {
    const { steppedMs } = clocks;
    const errorMs = clocks.findErrorMs(listLeaders);
    if (errorMs !== undefined) {
      judged = { errorMs, steppedMs };
      return errorMs;
    }

    // Without another leader, the other nodes can only undo the steps that this clock has made since.
    return chooseMedian([judged.errorMs, judged.errorMs + steppedMs - judged.steppedMs], clocks.errorMs);
  }

  return {
    clockErrorMs,
    isClockOff: (node) => Math.abs(clocks.aheadMsOf(node) + clockErrorMs()) > limits.clockSkewMs,
  };
}
