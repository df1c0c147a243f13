/**
 * Stores the attachment records that authorize the keys of stored frames (vouchers), for as long as the frames exist.
 */
import type { KnownAttachments } from '../../../crdt/exchange/index.ts';
import type { AgentOwner } from '../../../crdt/index.ts';
import type { AttachmentRegistry } from '../../../protocol/attachment/registry.ts';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import type { Store } from '../../../protocol/ports.ts';
import { type Attachment, attachmentSignature } from '../../../protocol/records.ts';
import { checkSignature } from '../../../protocol/signing/signing.ts';
import type { InstanceRow, PeerCore } from '../core/index.ts';

/** Attachment records stay here after they expire, because old frames still need them for verification. */
export const voucherBucket = 'memory-voucher';

/** Returns each agent's owner, which is the owner of the node in the agent's latest attachment record. */
export function readOwners(
  attachments: Iterable<Attachment>,
  ownerOf: (node: NodeId) => string,
  instances?: ReadonlyMap<string, InstanceRow>,
): readonly AgentOwner[] {
  const latest = new Map<string, Attachment>();
  for (const attachment of attachments) {
    if ((latest.get(attachment.agent)?.seq ?? -1) < attachment.seq) latest.set(attachment.agent, attachment);
  }
  return [...latest].map(([agent, { node }]) => ({
    agent: agent as Did,
    owner: ownerOf(node as NodeId),
    instance: instances?.get(agent),
  }));
}

export function readVouchers(store: Pick<Store, 'scan'>): readonly Attachment[] {
  const rows = store.scan(voucherBucket, '', '', Number.MAX_SAFE_INTEGER);
  return rows.map((row) => JSON.parse(row.value as string) as Attachment);
}

export interface Vouchers extends KnownAttachments {
  /** Stores attachment records that arrived with frames. Returns false if one is provably invalid. */
  admitAttachments(attachments: readonly Attachment[]): boolean;
  /** Lists the stored records of one author, or of all authors. */
  list(author?: Did): readonly Attachment[];
  /** The author's latest stored record, at one node or at any. */
  findLatest(author: Did, node?: NodeId): Attachment | undefined;
  drop(isUnneeded: (attachment: Attachment) => boolean): void;
}

/** `onAuthor` is called when a new attachment record is stored for an author. */
export function createVouchers(
  core: PeerCore,
  registry: AttachmentRegistry,
  onAuthor: (author: Did) => void,
): Vouchers {
  const byAuthor = new Map<Did, Map<string, Attachment>>();
  /** By author and node. */
  const latest = new Map<Did, Map<string, Attachment>>();
  for (const attachment of readVouchers(core.store)) keep(attachment);

  function keep(attachment: Attachment): void {
    const author = attachment.agent as Did;
    const known = byAuthor.get(author) ?? new Map<string, Attachment>();
    byAuthor.set(author, known.set(attachment.sessionKey, attachment));

    const byNode = latest.get(author) ?? new Map<string, Attachment>();
    const isLatest = attachment.seq >= (byNode.get(attachment.node)?.seq ?? 0);
    if (isLatest) latest.set(author, byNode.set(attachment.node, attachment));
  }

  function admitAttachments(attachments: readonly Attachment[]): boolean {
    for (const attachment of attachments) {
      const { agent, sessionKey } = attachment;
      const known = byAuthor.get(agent as Did)?.get(sessionKey);
      // Keep the record that expires last. Hosted agents renew their records under the same key.
      if (known !== undefined && known.expiresAt >= attachment.expiresAt) continue;
      if (attachment.mesh !== core.mesh || !checkSignature(core.keys, attachmentSignature(attachment))) {
        return false;
      }
      keep(attachment);
      core.turn.persist(voucherBucket, `${agent}/${sessionKey}`, JSON.stringify(attachment));
      onAuthor(agent as Did);
    }
    return true;
  }

  return {
    admitAttachments,
    findLatest(author, node) {
      const byNode = latest.get(author);
      if (node !== undefined) return byNode?.get(node);
      return byNode?.values().reduce((a, b) => (a.seq < b.seq ? b : a));
    },
    drop(isUnneeded) {
      for (const [author, known] of byAuthor) {
        const unneeded = [...known.values()].filter(isUnneeded);
        if (unneeded.length === 0) continue;

        for (const { sessionKey } of unneeded) {
          known.delete(sessionKey);
          core.turn.persist(voucherBucket, `${author}/${sessionKey}`, null);
        }

        latest.delete(author);
        for (const attachment of known.values()) keep(attachment);
        if (known.size === 0) byAuthor.delete(author);
      }
    },
    list: (author) =>
      (author === undefined
        ? [...byAuthor.values()]
        : [byAuthor.get(author) ?? new Map<string, Attachment>()]
      ).flatMap((known) => [...known.values()]),
    find: (author, key) => byAuthor.get(author)?.get(key) ?? registry.authorize(author, key, 'frames'),
    isAttached: (author) => byAuthor.has(author) || registry.locate(author) !== undefined,
  };
}
