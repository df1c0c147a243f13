/** Attached files that nobody who offers can work on: named before the work starts. */
import { AmpError } from '../../protocol/errors.ts';
import type { FileReference } from '../../protocol/messages.ts';

/** Enough of a hash to tell the files of one message apart; all of them fit into `ext`. */
const nameLength = 12;

/** How an offer says which of the attached files it is about. */
export function sayReads(files: readonly FileReference[]): { readonly reads: readonly string[] } {
  return { reads: files.map((file) => file.sha256.slice(0, nameLength)) };
}

/** `undefined` when the offer does not say it: agents need not. */
export function readReads(ext: Readonly<Record<string, unknown>> | undefined): readonly string[] | undefined {
  const reads = ext?.reads;
  return Array.isArray(reads) ? reads.filter((one) => typeof one === 'string') : undefined;
}

interface ReadingOffer {
  readonly reads?: readonly string[] | undefined;
}

/** Attached files that no offer reads. Empty without offers, or while an offer does not say what it reads. */
export function listUnread(
  files: readonly FileReference[],
  offers: readonly ReadingOffer[],
): readonly FileReference[] {
  if (offers.length === 0 || offers.some((one) => one.reads === undefined)) return [];
  const read = new Set(offers.flatMap((one) => one.reads ?? []));
  return files.filter((file) => !read.has(file.sha256.slice(0, nameLength)));
}

/**
 * What to tell the asker before the work starts, if anything.
 * @throws AmpError AMP-1406 when no file of several, or not the only one, can be read: then nothing is started.
 */
export function findUnread(
  files: readonly FileReference[],
  offers: readonly ReadingOffer[],
): AmpError | undefined {
  const unread = listUnread(files, offers);
  if (unread.length === 0) return undefined;
  const names = unread.map((file) => `${file.name} (${file.mediaType})`).join(', ');
  const facts = { unread: unread.map((file) => file.name) };
  if (unread.length === files.length)
    throw new AmpError('AMP-1406', `No agent here can read ${names}: nothing was started.`, facts);
  return new AmpError('AMP-1406', `No agent that offers can read ${names}; the rest is worked on.`, facts);
}
