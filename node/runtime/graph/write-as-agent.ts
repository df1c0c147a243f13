/** Writes a local agent's edits, together with the records that a later reader needs to judge them. */
import type { Edit, EntryChange } from '../../../crdt/index.ts';
import { copyBytesMax, measureEntry } from '../../../crdt/replica/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { instanceProofKey } from '../../../protocol/identity/instance-proof.ts';
import type { PeerCore } from '../core/index.ts';
import type { LocalAgent } from '../presence/index.ts';
import type { MemorySpace } from './memory-space.ts';
import type { Vouchers } from './memory-vouchers.ts';
import type { EditOutcome, FrameSigner } from './space-writers.ts';

/** Claims, attestations, votes on conflicts, traces and erasures count by the author's lasting identity. */
const countsByIdentity = ({ key }: Edit) => /^[eavdz]\//.test(key);

export function signerOf({ isHosted, attachment }: LocalAgent, space: MemorySpace): FrameSigner {
  return { key: isHosted ? undefined : (attachment.sessionKey as Did), members: space.membersVersion() };
}

export function createAgentWriter(core: PeerCore, vouchers: Vouchers) {
  function listMissingProof(author: Did, space: MemorySpace, edits: readonly Edit[]): readonly Edit[] {
    const proof = edits.some(countsByIdentity) ? core.instances.proofOf(author) : undefined;
    if (proof === undefined || space.replica.find(author, instanceProofKey) !== undefined) return [];
    return [{ key: instanceProofKey, value: proof as Edit['value'] }];
  }

  return (
    agent: LocalAgent,
    space: MemorySpace,
    edits: readonly Edit[],
    done: (outcome: EditOutcome) => void,
  ) => {
    const { did, attachment } = agent;
    const signer = signerOf(agent, space);
    vouchers.admitAttachments([attachment]);

    const proof = listMissingProof(did, space, edits);
    const all = [...proof, ...edits];
    const fits = proof.length === 0 || all.reduce((sum, edit) => sum + measureEntry(edit), 0) <= copyBytesMax;
    if (fits) return space.writers.edit(did, signer, all, done);

    space.writers.edit(did, signer, proof, ({ ok }) => {
      if (!ok) core.countIgnored('memory', 'instance-proof-not-written');
    });
    space.writers.edit(did, signer, edits, done);
  };
}

/** Learns the instances whose proofs are among the changes of a log. */
export function admitProofs({ instances }: PeerCore, changes: readonly EntryChange[]): void {
  for (const { author, key, value } of changes) {
    if (key === instanceProofKey) instances.admitAuthor(author, value);
  }
}
