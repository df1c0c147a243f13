/** Reloads stored model vectors after a restart. Peers do not resend them for records that this node already has. */
import type { SealedCapability } from '../../../discovery/capability-record.ts';
import { annexBucket, type GossipIndex } from '../../../discovery/gossip/gossip-index.ts';
import { decodeAnnex } from '../../../discovery/vector-annex.ts';
import type { Verified } from '../../../protocol/signing/signing.ts';
import type { PeerCore } from '../core/index.ts';

/** Loads the stored annexes into the index, which already holds `records`. Annexes without a record are deleted. */
export function loadAnnexes(
  core: PeerCore,
  index: GossipIndex,
  records: readonly Verified<SealedCapability>[],
): void {
  const byId = new Map<string, Verified<SealedCapability>>(records.map((record) => [record.id, record]));
  const nowMs = core.clock.nowMs();
  for (const { key, value } of core.store.scan(annexBucket, '', '', Number.MAX_SAFE_INTEGER)) {
    const annex = decodeAnnex(value as Uint8Array, { mesh: core.mesh, keys: core.keys, nowMs });
    const capability = annex.ok ? byId.get(annex.value.body.of) : undefined;
    if (annex.ok && capability !== undefined) {
      // Ignore the effects that `index.step` returns: they would only store this annex again.
      index.step({ type: 'record-received', entry: { capability, annex: annex.value }, atMs: nowMs });
    } else {
      core.turn.persist(annexBucket, key, null);
    }
  }
}
