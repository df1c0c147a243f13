/** Shortens a large space's ballots and outcomes for agents that have joined it only to vote. */
import type { Did } from '../../../protocol/brand.ts';
import { evictOldest } from '../../../protocol/collections/bounded.ts';
import { smallSpaceMax, voteOnlyMark } from '../../../protocol/crowds.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import type { LocalAgent } from '../presence/index.ts';

/** For each connection. In a space that is forgotten, the agent gets whole messages again. */
const spacesMax = 64;
/** A certificate of `smallSpaceMax` voters is shorter. */
const wholeCharsMax = 1_024 * smallSpaceMax;

/** Records the mark of a message that the agent sends. */
export function noteVoteOnly({ link }: LocalAgent, { space, ext }: Envelope): void {
  if (link === undefined || space === undefined || ext?.[voteOnlyMark] !== true) return;
  link.voteOnlySpaces ??= new Set();
  link.voteOnlySpaces.add(space);
  evictOldest(link.voteOnlySpaces, spacesMax);
}

export function isVoteOnly(agent: LocalAgent | undefined, space: string | undefined): boolean {
  return space !== undefined && agent?.link?.voteOnlySpaces?.has(space) === true;
}

/** Whether this is the opening or the outcome of a vote among many. */
export function isLargeVote({ type }: Envelope, text: string): boolean {
  return (type === 'ballot' || type === 'decided') && text.length > wholeCharsMax;
}

/**
 * The message without the other voters. The message's signature no longer matches, but the node has verified the
 * original.
 */
export function abridgeVote(envelope: Envelope, receiver: Did): string {
  if (envelope.type !== 'ballot') return JSON.stringify({ ...envelope, certificate: {} });

  const { voters } = fieldsOf(envelope.record?.decision);
  const own = Array.isArray(voters) ? voters.filter((voter) => voter?.did === receiver) : [];
  return JSON.stringify({ ...envelope, record: envelope.record && { decision: { voters: own } } });
}
