/** A defined agent's vote has one id for all its rounds, which also names its account. */

import type { Did } from '../../protocol/brand.ts';
import { toAccountAddress } from '../../protocol/calls/index.ts';
import { type BallotTopic, generalTopic } from '../../protocol/decisions/index.ts';
import { thinkingLimits } from '../../protocol/models/thinking.ts';

/** Marks the id of a vote, which may be held again with another replica. */
export const voteMark = 'amp/vote';

/** Carries that id in the ballot. */
export const topicOfVote = (id: string) => ({ ...generalTopic, item: `${voteMark} ${id}` });

interface Asked {
  readonly topic: BallotTopic;
  readonly from: Did;
  readonly requester?: Did | undefined;
  readonly deadlineAt: number;
}

/** With an account, the requester cancels the handler, so that can outlast the ballot's own deadline. */
export function readVoteBounds({ topic, from, requester = from, deadlineAt }: Asked) {
  const [mark, id] = topic.item?.split(' ') ?? [];
  if (mark !== voteMark || id === undefined) return { account: undefined, deadlineAt };

  // A round with another replica can follow the deadline, and then needs this handler's result.
  const twoRoundsMs = 2 * (deadlineAt - Date.now());
  return {
    account: toAccountAddress(requester, id),
    deadlineAt: Date.now() + Math.max(twoRoundsMs, thinkingLimits.totalMs),
  };
}
