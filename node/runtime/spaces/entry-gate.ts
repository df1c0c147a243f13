/** Filters space messages for local agents. It blocks non-members, removed members and quarantined entries. */
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import { type Quarantined, removedIn, whyQuarantined } from '../../../protocol/space/moderation.ts';
import type { SpaceMachine } from '../../../protocol/space/space-machine.ts';

/**
 * Returns whether a message from another node may be delivered. That node may be malicious or unaware of a removal. A
 * blocked message gets no receipt, so a new member's message is retried and passes once its membership is known here.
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
