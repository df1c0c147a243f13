/**
 * Selects the entries of a job that the web UI needs, omitting the heartbeats that a waiting team writes every second.
 */

import type { MeshPeer } from '../../node/runtime/mesh-peer.ts';
import type { SpaceId } from '../../protocol/brand.ts';
import { intentionMsMax } from '../../protocol/job/job-signals.ts';
import { compareEntries } from '../../protocol/job/job-view.ts';
import { expandRecords } from '../../protocol/job/record.ts';
import type { Envelope } from '../../protocol/messages.ts';
import { whyQuarantined } from '../../protocol/space/moderation.ts';

/** Notes that do not expire. */
const lasting = ['doing', 'blocked', 'closing', 'gaveUp', 'confirmed', 'team', 'record'];

/** Returns a function that lists a space's entries in order, without expired heartbeats. */
export function createEntryReader({ spaces: { machine } }: MeshPeer) {
  const expired = new WeakSet<object>();
  return (space: string | undefined): readonly Envelope[] => {
    if (space === undefined) return [];
    const record = machine.members(space as SpaceId);
    const entries: Envelope[] = [];
    for (const stored of machine.entries(space as SpaceId)) {
      if (expired.has(stored)) continue;
      const entry = JSON.parse(stored.text) as Envelope;
      const note = entry.type === 'progress' && typeof entry.content === 'object' && entry.content;
      if (note && !lasting.some((key) => key in note) && entry.at + intentionMsMax < Date.now()) {
        expired.add(stored);
      }
      // Only the goal's context is needed: the other contexts repeat earlier entries.
      else if (whyQuarantined(record, entry) === undefined) {
        entries.push(entry.type === 'broadcast' ? entry : { ...entry, context: {} });
      }
    }
    return expandRecords(entries, record?.owners[0]).toSorted(compareEntries);
  };
}
