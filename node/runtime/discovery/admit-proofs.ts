import type { GossipIndexInput } from '../../../discovery/gossip/gossip-index-io.ts';
import type { Did } from '../../../protocol/brand.ts';
import { isProofCapability } from '../../../protocol/identity/instance-proof.ts';
import { limits } from '../../../protocol/limits.ts';
import type { PeerCore } from '../core/index.ts';

/** Passes the proofs of instances among verified records to their table, whether or not the index keeps the records. */
export function admitProofs(core: PeerCore, input: GossipIndexInput): void {
  admitRecords(core, listRecords(input));
}

/** A node whose clock is far off refuses its neighbours' records. As a leader, it must still know their replicas. */
export function admitProofsByAgreedTime(
  core: PeerCore,
  open: (nowMs: number) => readonly { readonly capability: ReturnType<typeof listRecords>[number] }[],
): void {
  const { errorMs } = core.clocks;
  if (Math.abs(errorMs) <= limits.clockSkewMs) return;
  admitRecords(
    core,
    open(core.clock.nowMs() - errorMs).map(({ capability }) => capability),
  );
}

function admitRecords(core: PeerCore, records: ReturnType<typeof listRecords>): void {
  for (const { body } of records) {
    if (!isProofCapability(body.capability) || body.withdrawn === true) continue;
    if (core.servers.has(body.node)) continue;
    if (!core.instances.admit(body.agent as Did, body.input)) core.countIgnored('instances', 'bad-proof');
  }
}

function listRecords(input: GossipIndexInput) {
  if (input.type === 'announce' || input.type === 'record-received') return [input.entry.capability];
  if (input.type === 'records-received') return input.entries.map(({ capability }) => capability);
  // An earlier release has stored such records without reading them.
  return input.type === 'load' ? input.records : [];
}
