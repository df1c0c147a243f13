/** The loops that this node's agents have reported, for `status` and `doctor`. */
import { describeLoop } from '../../../protocol/calls/index.ts';
import { describeReactionAlarm, reactionAlarm } from '../../../protocol/models/thinking.ts';
import type { LocalAgent } from '../presence/index.ts';

export function listLoopWarnings(online: readonly LocalAgent[], nowMs: number): readonly string[] {
  const warnings = online.flatMap(({ name, loop }) => {
    // An agent repeats its report once in each period.
    if (loop === undefined || nowMs - loop.atMs >= 2 * reactionAlarm.ms) return [];
    return loop.circle === undefined ? describeReactionAlarm(name) : describeLoop(loop.circle);
  });
  return [...new Set(warnings)];
}
