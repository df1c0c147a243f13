/** Stores the records of local agents' direct jobs, and derives from them what other jobs leave in the trail. */
import type { SpaceId } from '../../../protocol/brand.ts';
import { listRecordedEntries, listRecordedNotes, readRecordPart } from '../../../protocol/job/record.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import { describeMessage, type MeshEvent, type SealedEnvelope } from '../core/index.ts';
import { type LocalAgent, sendAccepted, sendError } from '../presence/index.ts';
import type { MessagingComponents } from './messaging-components.ts';

type Parts = Pick<MessagingComponents, 'core' | 'spaces' | 'experience'>;

/** A part without a space has only notes, which the members of a later space must not read. */
export function storeRecordPart(
  { core, spaces, experience }: Parts,
  agent: LocalAgent,
  part: SealedEnvelope,
) {
  const { envelope } = part;
  const space = envelope.space as SpaceId | undefined;
  const known = space && spaces.machine.members(space);
  if (space === 'commons' || (known && known.owners[0] !== agent.did)) {
    const message = 'Only the owner of a space can store a record in it.';
    return sendError(agent, { code: 'AMP-1401', message, path: 'space' }, envelope.id);
  }
  sendAccepted(core.turn, agent, envelope.id);
  const notes = listRecordedNotes(envelope);
  if (space === undefined) {
    for (const note of notes) core.trail.saw(note, 'sent');
    return;
  }
  const entries = listRecordedEntries(envelope);
  const end = entries.find((entry) => entry.type === 'dissolve' && entry.from === agent.did);
  if (known === undefined) spaces.ensure(space, agent, undefined, end !== undefined);
  else if (end !== undefined && known.closed !== true) spaces.change(space, agent, () => ({ closed: true }));
  spaces.add(part);
  core.trail.sawRecord(envelope, [...notes, ...entries]);
  if (end?.type === 'dissolve') {
    experience.learning.dissolved(end, known === undefined ? entries : spaces.envelopes(space));
  }
}

/** Adds the messages in each record to the events of the trail. */
export function withRecordedMessages(
  { spaces }: Pick<Parts, 'spaces'>,
  events: readonly MeshEvent[],
): readonly MeshEvent[] {
  const records = new Map(events.filter((event) => event.recorded).map((event) => [event.space, event]));
  const recorded = [...records.values()].flatMap(({ space, seq, atMs, node }) => {
    const stored = spaces.machine.entries(space as SpaceId).map(({ text }) => JSON.parse(text) as Envelope);
    const notes = stored.filter(readRecordPart).flatMap(listRecordedNotes);
    return [...notes, ...spaces.envelopes(space as SpaceId)].map((message) => ({
      seq,
      atMs,
      node,
      kind: 'message' as const,
      way: 'sent',
      ...describeMessage(message),
      to: message.to,
    }));
  });
  return [...events.filter((event) => !event.recorded), ...recorded];
}
