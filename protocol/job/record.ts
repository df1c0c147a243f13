/**
 * The record of a direct job: its entries, signed once by the requester and stored as one entry of a space that has no
 * other member. A long or slow job has several parts. Readers get the entries back from `expandRecords`.
 */

import { fieldsOf } from '../fields-of.ts';
import type { Envelope } from '../messages.ts';
import { readUnsigned } from './direct.ts';
import { type JobRecordPart, readJobMessage } from './messages.ts';

/** Returns the part of a record in a message, which may be a draft. */
export function readRecordPart(message: {
  readonly type: string;
  readonly content?: unknown;
  readonly to?: unknown;
}): JobRecordPart | undefined {
  const isPart = message.to === undefined && fieldsOf(message.content).record !== undefined;
  return isPart ? readJobMessage(message).record : undefined;
}

/** The valid entries of one part. */
export function listRecordedEntries(part: Envelope): readonly Envelope[] {
  const { space, mesh } = part;
  return (readRecordPart(part)?.entries ?? []).flatMap((entry) => readUnsigned(entry, { space, mesh }) ?? []);
}

/** The request, offers, invitations and usage reports of one part. */
export function listRecordedNotes(part: Envelope): readonly Envelope[] {
  return (readRecordPart(part)?.notes ?? []).flatMap((note) => readUnsigned(note, { mesh: part.mesh }) ?? []);
}

/**
 * Replaces the parts of the owner's record by the entries in them. If the job has gone on in the space itself, the
 * parts are left out.
 */
export function expandRecords(entries: readonly Envelope[], owner: string | undefined): readonly Envelope[] {
  const parts = entries.filter((entry) => entry.from === owner && readRecordPart(entry) !== undefined);
  if (parts.length === 0) return entries;
  const others = entries.filter((entry) => !parts.includes(entry));
  if (others.some(({ type }) => type === 'broadcast')) return others;
  const start = parts.findLastIndex((part) => readRecordPart(part)!.isFirst === true);
  return [...parts.slice(Math.max(0, start)).flatMap(listRecordedEntries), ...others];
}
