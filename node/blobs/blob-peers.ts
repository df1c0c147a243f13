/** The nodes with which a node exchanges files. */
import type { Did, NodeId } from '../../protocol/brand.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { BlobExchangeComponents } from './blob-exchange.ts';
import type { BlobStore } from './blob-store.ts';

export function chooseBlobPeers(
  peer: MeshPeer,
  blobs: BlobStore,
): Pick<BlobExchangeComponents, 'candidates' | 'mayFetch'> {
  const { self, servers } = peer;
  return {
    /** The node of the agent that mentioned the file first, then every neighbour that is no server. */
    candidates(_sha256, hint): readonly NodeId[] {
      const hinted = hint === undefined ? undefined : peer.nodeOf(hint as Did);
      const neighbours = peer.peers().filter((node) => !servers.has(node));
      return [...new Set([hinted ?? self, ...neighbours])].filter((node) => node !== self);
    },

    /** The files of the embedding model are public, and are not in this store. */
    mayFetch: (node, sha256) =>
      !servers.has(node) || servers.expects(node, 'blob', sha256) || blobs.size(sha256) === undefined,
  };
}
