/** The loops that this node's agents have reported, for `status` and `doctor`. */
import { describeReactionAlarm, reactionAlarm } from '../../../protocol/models/thinking.ts';
import type { LocalAgent } from '../presence/index.ts';

export function listLoopWarnings(online: readonly LocalAgent[], nowMs: number): readonly string[] {
  // An agent repeats its loop report once in each period, so a report older than two periods has ended.
  const alarmed = online.filter(({ loopAtMs = -Infinity }) => nowMs - loopAtMs < 2 * reactionAlarm.ms);
  return [...new Set(alarmed.map(({ name }) => describeReactionAlarm(name)))];
}
