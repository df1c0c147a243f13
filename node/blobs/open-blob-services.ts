/** Assembles what decides on a node's files, and what transfers them. */

import { guardStoredFiles } from '../../migrations/node/stored-files.ts';
import type { Store } from '../../protocol/ports.ts';
import type { Libp2pTransport } from '../adapters/libp2p-transport-types.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import { openBlobAudiences } from './blob-audiences.ts';
import { type BlobExchangeInit, createBlobExchange } from './blob-exchange.ts';
import { chooseBlobPeers } from './blob-peers.ts';
import type { BlobStore } from './blob-store.ts';
import { openFileUses } from './file-uses.ts';
import type { ValueStore } from './value-store.ts';

interface BlobComponents {
  readonly store: Store;
  readonly peer: MeshPeer;
  readonly transport: Pick<Libp2pTransport, 'openStream' | 'handleStream'>;
  readonly blobs: BlobStore;
  /** What other nodes may fetch: `blobs`, and the files of the embedding model. */
  readonly served: BlobStore;
  readonly values: ValueStore;
}

export function openBlobServices(components: BlobComponents, init: BlobExchangeInit) {
  const { store, peer, transport, blobs, served, values } = components;
  guardStoredFiles(store, peer.nowMs());

  const audiences = openBlobAudiences(store, blobs, peer.tokens.identities);
  const fileUses = openFileUses(components);
  const exchange = createBlobExchange(
    {
      audiences,
      fileUses,
      values,
      blobs: served,
      openStream: transport.openStream,
      handleStream: transport.handleStream,
      ...chooseBlobPeers(peer, [blobs, values]),
      onProblem: ({ node, ...problem }) => peer.events.note({ kind: 'blob-problem', peer: node, ...problem }),
      onFetched: ({ node, ...piece }) =>
        peer.events.noteUnhurried({ kind: 'blob-fetched', peer: node, ...piece }),
    },
    init,
  );
  return { audiences, fileUses, exchange };
}
