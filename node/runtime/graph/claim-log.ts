/** Logs new claims and attestations for the timeline. The events hold no text, so that erasing a claim leaves none. */
import type { EntryChange } from '../../../crdt/index.ts';
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { PeerCore } from '../core/index.ts';

/** An import must not push all other events out of the log. */
const burst = { eventsMax: 100, ms: 60_000 } as const;

/** @param isLogged whether this node logs the edits of an author */
export function createClaimLog(core: PeerCore, isLogged: (author: Did) => boolean) {
  let burstEndsAtMs = 0;
  let count = 0;

  return (space: SpaceId, changes: readonly EntryChange[]): void => {
    const nowMs = core.clock.nowMs();
    if (nowMs >= burstEndsAtMs) {
      burstEndsAtMs = nowMs + burst.ms;
      count = 0;
    }

    for (const change of changes) {
      if (count > burst.eventsMax) return;
      const { author: agent, mark } = change;
      // Older edits are history that this node loads or catches up on.
      const edit = nowMs - mark.at < burst.ms && isLogged(agent) ? readEdit(change) : undefined;
      if (edit === undefined) continue;

      count++;
      if (count > burst.eventsMax) core.note({ kind: 'claims-omitted' });
      else core.note({ kind: 'claim', space, agent, at: mark.at, ...edit });
    }
  };
}

function readEdit({ author, key, value }: EntryChange) {
  const { type, target, stance } = fieldsOf(value);
  if (key.startsWith('e/')) {
    return type === 'hypothesis' || type === 'fact' ? { entity: `${author}/${key.slice(2)}` } : undefined;
  }

  // An author that supports its own claim has repeated its report.
  const isOwnClaim = typeof target === 'string' && target.startsWith(`${author}/`);
  const isRepeatedReport = stance === 'support' && isOwnClaim;
  const isAttestation = typeof target === 'string' && !isRepeatedReport;
  return isAttestation && (stance === 'support' || stance === 'dispute')
    ? { entity: target, stance }
    : undefined;
}
