import { generateKeyPair } from '@libp2p/crypto/keys';
import { gossipsub } from '@libp2p/gossipsub';
import { identify } from '@libp2p/identify';
import type { PeerId, PeerInfo } from '@libp2p/interface';
import { kadDHT } from '@libp2p/kad-dht';
import { noise } from '@libp2p/noise';
import { peerIdFromPrivateKey } from '@libp2p/peer-id';
import { ping } from '@libp2p/ping';
import { tcp } from '@libp2p/tcp';
import { yamux } from '@libp2p/yamux';
import { createLibp2p } from 'libp2p';
import { onTestFinished } from 'vitest';
import { untilReal as until } from '../../../../test/protocol/ports/world.ts';
import { createBoundedDatastore } from '../../bounded-datastore.ts';
import type { GossipStreams } from '../gossip-streams.ts';

interface GossipInside extends GossipStreams {
  readonly heartbeatTicks: number;
  readonly opts: object;
  readonly seenCache: { readonly size: number };
  readonly mesh: Map<string, Set<string>>;
  readonly mcache: { getGossipIDs(topics: Set<string>): Map<string, Uint8Array[]> };
  sendRpc(peer: string, packet: { messages: readonly unknown[] }): boolean;
  handleControlMessage(peer: string, control: object): Promise<void>;
  handleIHave(peer: string, offers: object[]): { messageIDs: Uint8Array[] }[];
  selectPeersToForward(topic: string): Set<string>;
}

interface KadInside {
  onPeerConnect(peer: PeerInfo): Promise<void>;
  readonly routingTable: { readonly size: number };
  readonly routingTableRefresh: {
    readonly peerRouting: { getClosestPeers(): AsyncIterable<unknown> };
    refreshTable(force: boolean): void;
    _refreshCommonPrefixLength(): Promise<void>;
  };
}

export const topic = 'upstream';
export async function startStockNode(encrypter = noise()) {
  const datastore = createBoundedDatastore();
  const libp2p = await createLibp2p({
    addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
    datastore,
    transports: [tcp()],
    connectionEncrypters: [encrypter],
    streamMuxers: [yamux()],
    services: {
      identify: identify(),
      ping: ping(),
      // The history must outlast a test on a busy machine.
      pubsub: gossipsub({ heartbeatInterval: 50, mcacheLength: 600, mcacheGossip: 600 }),
      dht: kadDHT({ clientMode: false, peerInfoMapper: (info) => info }),
    },
  });
  onTestFinished(() => libp2p.stop());
  const { pubsub } = libp2p.services;
  pubsub.subscribe(topic);
  const gossip = pubsub as unknown as GossipInside;
  const dht = libp2p.services.dht as unknown as KadInside;
  return { libp2p, datastore, pubsub, gossip, dht, id: libp2p.peerId.toString() };
}

export async function connectStockNodes(encrypter = noise()) {
  const [a, b] = await Promise.all([startStockNode(encrypter), startStockNode(encrypter)]);
  const connection = await a.libp2p.dial(b.libp2p.getMultiaddrs());
  await until('both are in the gossip mesh', () => [a, b].every((peer) => peer.gossip.mesh.get(topic)?.size));
  return { a, b, connection };
}

export async function passHeartbeats(gossip: GossipInside): Promise<void> {
  const target = gossip.heartbeatTicks + 5;
  await until('five heartbeats have passed', () => gossip.heartbeatTicks >= target);
}

export const makePeerId = async (): Promise<PeerId> => peerIdFromPrivateKey(await generateKeyPair('Ed25519'));
