/** Which words in a space reach this node's agents: none of strangers, none of removed members, none in quarantine. */
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import { type Quarantined, removedIn, whyQuarantined } from '../../../protocol/space/moderation.ts';
import type { SpaceMachine } from '../../../protocol/space/space-machine.ts';

/**
 * Whether mail from another node may be handed over. That node may lie, or not know yet of a removal. What is kept back
 * gets no receipt, so a member whose admission is still on its way here is heard at the next try.
 */
export function mayHandOver(machine: SpaceMachine, envelope: Envelope, receiver: Did): boolean {
  const { to, from } = envelope;
  if (typeof to === 'string' || (to !== undefined && !('space' in to))) return true;
  const space = (envelope.space ?? to?.space) as SpaceId;
  const record = machine.members(space);
  if (record === undefined) return true;
  return (
    machine.isAuthor(space, from as Did) &&
    (removedIn(record, from) ?? removedIn(record, receiver) ?? whyQuarantined(record, envelope)) === undefined
  );
}

/** Oldest first. */
export function listQuarantined(machine: SpaceMachine, space: SpaceId): readonly Quarantined[] {
  const record = machine.members(space);
  if (record?.policy?.quarantine !== true) return [];
  return machine.entries(space).flatMap(({ text }) => {
    const entry = JSON.parse(text) as Envelope;
    const why = whyQuarantined(record, entry);
    return why === undefined ? [] : [{ entry, why }];
  });
}
