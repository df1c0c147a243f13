/**
 * Approval gates. A gate in the node's configuration names a message type or an action (`context.action`). The node
 * holds matching messages from local agents until a person approves them, so an agent cannot skip the approval.
 */
import { callMark } from '../../../protocol/calls/index.ts';
import { voteTermsMark } from '../../../protocol/decisions/index.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { Envelope } from '../../../protocol/messages.ts';

/** Lists the entries of a space, the oldest first. */
export type ListEntries = (space: string) => readonly Envelope[];

/** Returns the gate that a message matches, or `undefined`. `escalate` messages are never gated. */
export function findGate(
  gates: ReadonlySet<string>,
  envelope: Envelope,
  listEntries: ListEntries,
): string | undefined {
  if (envelope.type === 'escalate') return undefined;
  if (gates.has(envelope.type)) return envelope.type;
  // With this gate, calls travel as awards.
  if (envelope.type === 'award' && gates.has('call')) return 'call';
  // A coalition's part needs no invitation, so the gate that would hold one holds the part.
  const isPart = envelope.type === 'award' && fieldsOf(envelope.ext?.[callMark]).coalition !== undefined;
  if (isPart && gates.has('invite')) return 'invite';
  if (gates.has('invite') && skipsInvitations(envelope, listEntries)) return 'invite';
  // An auction's invitation to a seat awards the parts that it lists.
  const isAward =
    envelope.type === 'invite' && envelope.ext?.[callMark] !== undefined && envelope.terms?.term === 1;
  if (isAward && gates.has('award')) return 'award';
  const action = envelope.context?.action;
  return typeof action === 'string' && gates.has(action) ? action : undefined;
}

/**
 * Whether this message opens a vote without invitations, which the gates `invite` and `accept` must then hold themselves.
 * That is a vote without a space, or a further one in a space that a node of 0.13.0 keeps.
 */
export function skipsInvitations(envelope: Envelope, listEntries: ListEntries): boolean {
  if (envelope.type !== 'ballot' || envelope.space === undefined) return false;
  const { isDirect, isSpaceKept } = fieldsOf(envelope.ext?.[voteTermsMark]);
  if (isDirect === true) return true;
  if (isSpaceKept !== true) return false;

  const first = listEntries(envelope.space).find((entry) => entry.type === 'ballot');
  return first !== undefined && first.decision !== envelope.decision;
}
