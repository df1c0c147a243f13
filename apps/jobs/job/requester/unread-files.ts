/** Detects attached files that no offering agent can read, before the work starts. */

import { AmpError } from '../../../../protocol/errors.ts';
import { listUnread, type ReadingOffer } from '../../../../protocol/job/offer.ts';
import type { FileReference } from '../../../../protocol/messages.ts';

/**
 * Returns a warning for the requester about unreadable files, if there are any.
 * @throws AmpError AMP-1406 when none of the files can be read; the job is not started.
 */
export function findUnread(
  files: readonly FileReference[],
  offers: readonly ReadingOffer[],
): AmpError | undefined {
  const unread = listUnread(files, offers);
  if (unread.length === 0) return undefined;
  const names = unread.map((file) => `${file.name} (${file.mediaType})`).join(', ');
  const facts = { unread: unread.map((file) => file.name) };
  if (unread.length === files.length) {
    throw new AmpError('AMP-1406', `No agent here can read ${names}: nothing was started.`, facts);
  }
  return new AmpError(
    'AMP-1406',
    `No agent in the team can read ${names}; the job continues without it.`,
    facts,
  );
}
