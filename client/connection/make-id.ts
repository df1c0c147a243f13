/** Ids of messages, tasks and whatever else an agent begins. */
import type { MessageId } from '../../protocol/brand.ts';
import { createMessageId } from '../../protocol/message-id.ts';

/** A fresh UUID version 7 for the moment `atMs` (integer Unix ms). */
export function makeId(atMs = Date.now()): MessageId {
  // A page that came by plain HTTP lacks `randomUUID`.
  if (crypto.randomUUID === undefined)
    return createMessageId(atMs, { bytes: (count) => crypto.getRandomValues(new Uint8Array(count)) });
  // Versions 4 and 7 are alike after the version digit, and the platform keeps chance in stock for version 4.
  const time = Math.floor(atMs).toString(16).padStart(12, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7${crypto.randomUUID().slice(15)}` as MessageId;
}
