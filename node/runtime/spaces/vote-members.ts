/** Keeps the list of members from being sent once for each voter, and the opening of a vote from overtaking it. */
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import { smallSpaceMax } from '../../../protocol/crowds.ts';
import { voteTermsMark } from '../../../protocol/decisions/index.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import type { Members } from '../../../protocol/records.ts';
import type { SpaceMachine } from '../../../protocol/space/space-machine.ts';
import type { LocalAgent } from '../presence/index.ts';

/** Whether the agent is in a large space only for a vote. */
export function isInLargeVote(agent: LocalAgent | undefined, { space, members }: Members): boolean {
  return members.length > smallSpaceMax && agent?.link?.voteOnlySpaces?.has(space) === true;
}

/** Whether this is the opening of a running vote whose voters this node does not know as members yet. */
export function isAheadOfMembers(machine: SpaceMachine, envelope: Envelope, nowMs: number): boolean {
  if (envelope.type !== 'ballot' || envelope.deadlineAt <= nowMs) return false;
  const { voters } = fieldsOf(envelope.record?.decision);
  if (!Array.isArray(voters)) return false;

  const { invitedCount = 0 } = fieldsOf(envelope.ext?.[voteTermsMark]);
  return voters
    .slice(0, voters.length - Number(invitedCount))
    .some((voter) => !machine.isAuthor(envelope.space as SpaceId, fieldsOf(voter).did as Did));
}
