/** Replies to a broadcast that is no job. */
import { showMark } from '../../protocol/calls/index.ts';
import { declineMark, jobMessage } from '../../protocol/job/messages.ts';
import type { Agent, DeliveredOf } from '../connection/index.ts';

/**
 * Without an offer it declines, if the requester wants to know.
 * @param isPublic the offer holds nothing private
 */
export async function answerBroadcast(
  agent: Agent,
  { id, from, thread = id, ext }: DeliveredOf<'broadcast'>,
  made: { readonly offer: string; readonly confidence: number } | undefined,
  isPublic = false,
): Promise<void> {
  const head = { to: from, parent: id, thread };
  const marks = isPublic && ext?.[showMark] === true && { ext: { [showMark]: true } };
  if (made !== undefined) {
    await agent.send({ type: 'capability_match', ...head, ...made, ...marks });
  } else if (ext?.[declineMark] === true) {
    await agent.send({ ...jobMessage(id, { judging: { forMs: 0 } }), ...head });
  }
}
