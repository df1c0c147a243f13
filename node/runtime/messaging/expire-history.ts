/** Deletes what ended jobs leave on a node, once it is older than the setting `keepHistoryDays`. */
import type { SpaceId } from '../../../protocol/brand.ts';
import { invitesBucket } from '../spaces/index.ts';
import type { MessagingComponents } from './messaging-components.ts';

/** Keeps one commit short. A job has about twenty rows. */
const spacesPerCallMax = 500;

/** Returns the number of deleted spaces. Call it again until that is 0. */
export function expireHistory(parts: MessagingComponents, beforeMs: number): number {
  const { core, spaces, deciding, memory, delivery } = parts;
  spaces.expiredBeforeMs = beforeMs;
  const isQuiet = (space: SpaceId) => (spaces.machine.entries(space).at(-1)?.at ?? 0) < beforeMs;
  const expired = spaces
    .records()
    .filter((record) => spaces.isExpired(record))
    .map(({ space }) => space as SpaceId)
    .filter(isQuiet)
    .take(spacesPerCallMax)
    .toArray();
  for (const space of expired) {
    deciding.decisions.erase(space);
    memory.made?.deleteSpace(space);
    for (const { key } of core.store.scan(invitesBucket, `${space}|`, `${space}}`, Number.MAX_SAFE_INTEGER)) {
      core.turn.persist(invitesBucket, key, null);
    }
    spaces.forget(space);
  }
  core.turn.flush();
  if (expired.length > 0) return expired.length;
  deciding.made?.expire(beforeMs);
  memory.made?.dropVouchers(beforeMs);
  core.events.dropBefore(beforeMs);
  core.trail.dropBefore(beforeMs);
  const mails = delivery.mail.machine
    .deadLetters()
    .flatMap(({ mail, atMs }) => (atMs < beforeMs ? [mail] : []));
  if (mails.length > 0) delivery.mail.step({ type: 'erased', mails, atMs: core.clock.nowMs() });
  core.turn.flush();
  return 0;
}
