/**
 * Erases what a node stores of a job: the entries of its space, its votes and its undelivered messages. The membership
 * record stays, so that the node takes no entries back from other nodes.
 */
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import { documentsCapability } from '../../../protocol/own-marks.ts';
import { readEpoch, readPrivateOwners } from '../../../protocol/privacy/index.ts';
import type { Members } from '../../../protocol/records.ts';
import type { MessagingComponents } from './messaging-components.ts';

/** A job without entries for this long has lost its requester: five times the requester's idle timeout. */
const abandonedMs = 300_000;

type Parts = Pick<MessagingComponents, 'core' | 'spaces' | 'delivery' | 'deciding' | 'capabilities'>;

/** Erases the ended private jobs whose folder has since lost a file or a reader. */
export function eraseOutdated(parts: Parts): void {
  for (const record of listPrivate(parts)) {
    const isOutdated = readPrivateOwners(record.policy).some(({ agent, epoch }) => {
      const tags = parts.capabilities.index.recordOf(agent, documentsCapability.capability)?.body.tags;
      return (readEpoch(tags) ?? 0) > epoch;
    });
    if (isOutdated && hasEnded(parts, record)) eraseSpace(parts, record.space as SpaceId);
  }
}

/** Erases every private job that has ended, and the private messages that could not be delivered. */
export function erasePrivateJobs(parts: Parts) {
  const { core, delivery, spaces } = parts;
  const all = listPrivate(parts);
  const ended = all.filter((record) => hasEnded(parts, record));
  for (const { space } of ended) eraseSpace(parts, space as SpaceId);
  const { machine } = delivery.mail;
  const dead = new Set(machine.deadLetters().map(({ mail }) => mail));
  const mails = machine.mails().filter((mail) => {
    const envelope = JSON.parse(mail.text);
    if (spaces.machine.isErased(envelope.space)) return true;
    if (dead.has(mail)) return core.privateSpaces.covers(envelope);
    // An owner's reply waits in a mailbox only if its requester has gone.
    return core.privateSpaces.covers({ ext: envelope.ext }) && all.length === ended.length;
  });
  delivery.mail.step({ type: 'erased', mails, atMs: core.clock.nowMs() });
  delivery.mail.dropRemoved();
  return { erasedCount: ended.length, runningCount: all.length - ended.length };
}

export function eraseSpace({ core, spaces, delivery, deciding }: Parts, space: SpaceId): void {
  const { machine } = spaces;
  if (machine.isErased(space)) return;
  // A direct message of the job names its space, its goal or its request.
  const goals = spaces.envelopes(space).filter(({ type }) => type === 'broadcast');
  const ids = [space, ...goals.flatMap(({ id, thread }) => [id, thread ?? id])];
  const mails = delivery.mail.machine
    .mails()
    .filter(({ from, text }) => machine.isAuthor(space, from as Did) && ids.some((id) => text.includes(id)));
  delivery.mail.step({ type: 'erased', mails, atMs: core.clock.nowMs() });
  deciding.decisions.erase(space);
  spaces.erase(space);
  core.note({ kind: 'space-erased', space });
}

function listPrivate({ spaces: { machine } }: Parts): readonly Members[] {
  return machine
    .spaces()
    .filter((space) => !machine.isErased(space))
    .flatMap((space) => machine.members(space) ?? [])
    .filter(({ policy }) => readPrivateOwners(policy).length > 0);
}

function hasEnded({ core, spaces }: Parts, { space, closed, at }: Members): boolean {
  const lastAt = Math.max(at, spaces.machine.entries(space as SpaceId).at(-1)?.at ?? 0);
  return closed === true || core.clock.nowMs() - lastAt > abandonedMs;
}
