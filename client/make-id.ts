/** Creates ids for messages, tasks and other things that an agent starts. */
import type { MessageId } from '../protocol/brand.ts';
import { createMessageId } from '../protocol/message-id.ts';

/** A fresh UUID version 7 for the moment `atMs` (integer Unix ms). */
export function makeId(atMs = Date.now()): MessageId {
  // Pages served over plain HTTP have no `randomUUID`.
  if (crypto.randomUUID === undefined) {
    return createMessageId(atMs, { bytes: (count) => crypto.getRandomValues(new Uint8Array(count)) });
  }
  // UUID versions 4 and 7 have the same layout after the version digit, and `randomUUID` buffers its randomness.
  const time = Math.floor(atMs).toString(16).padStart(12, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7${crypto.randomUUID().slice(15)}` as MessageId;
}
