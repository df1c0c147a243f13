/** Adapts kad-dht's routing table and FIND_NODE requests, so that a lookup costs only the nodes that it asks. */
import { createHash } from 'node:crypto';
import type { PeerId, PeerInfo } from '@libp2p/interface';
import type { MeshLibp2p } from '../libp2p-node.ts';

/** Internals of the kad-dht class that its public interface omits. */
interface KadInside {
  onPeerConnect(peer: PeerInfo): Promise<void>;
  readonly routingTable: {
    closestPeers(place: Uint8Array, options: { count: number }): PeerId[];
    pingContact(contact: { readonly peerId: PeerId }): Promise<boolean>;
    add(peer: PeerId): Promise<void>;
    remove(peer: PeerId): Promise<void>;
  };
  readonly routingTableRefresh: { _refreshCommonPrefixLength(...given: unknown[]): Promise<void> };
  readonly network: {
    sendRequest(
      to: PeerId,
      message: { readonly type: 'FIND_NODE'; readonly key: Uint8Array },
      options: { readonly signal: AbortSignal; readonly path: object },
    ): AsyncIterable<
      | { readonly name: 'PEER_RESPONSE'; readonly closer: readonly PeerInfo[] }
      | { readonly name: 'QUERY_ERROR'; readonly error: Error }
      | { readonly name: 'DIAL_PEER' | 'SEND_QUERY' }
    >;
  };
}

function kadOf(libp2p: MeshLibp2p): KadInside {
  return libp2p.services.dht as unknown as KadInside;
}

/**
 * Limits the routing table to connected peers, whose liveness `peers/connection-watch.ts` already checks. By default,
 * kad-dht dials and pings all twenty peers of every reply, which connects each node to the whole mesh. It also keeps
 * dead nodes in the table and names them to others.
 */
export function routeByConnections(libp2p: MeshLibp2p): void {
  const dht = kadOf(libp2p);
  const isConnected = (peer: PeerId) => libp2p.getConnections(peer).length > 0;
  /** Peers that were offered to the table since it last lost an entry. */
  const offered = new Set<string>();
  const offer = dht.onPeerConnect.bind(dht);
  dht.onPeerConnect = async (peer) => {
    if (offered.has(peer.id.toString()) || peer.multiaddrs.length === 0 || !isConnected(peer.id)) return;
    offered.add(peer.id.toString());
    await offer(peer);
  };
  dht.routingTable.pingContact = async ({ peerId }) => isConnected(peerId);
  libp2p.addEventListener('peer:disconnect', ({ detail }) => {
    offered.clear();
    // Removing a peer fails only while the node stops.
    dht.routingTable.remove(detail).catch(() => undefined);
  });
}

/**
 * Skips the lookups that refresh each bucket every five minutes while `isComplete` says that they would find no new node.
 * Among 32 nodes, each asks 20. The lookup of the node's own id remains.
 */
export function spareRefreshes(libp2p: MeshLibp2p, isComplete: () => boolean): void {
  const refresher = kadOf(libp2p).routingTableRefresh;
  const refresh = refresher._refreshCommonPrefixLength.bind(refresher);
  refresher._refreshCommonPrefixLength = async (...given) => (isComplete() ? undefined : refresh(...given));
}

/** Follows a connected peer's switch between DHT server and client. kad-dht learns of it only from a new connection. */
export function noteDhtRole(libp2p: MeshLibp2p, peer: PeerId, isClient: boolean): void {
  // Updating the routing table fails only while the node stops.
  kadOf(libp2p)
    .routingTable[isClient ? 'remove' : 'add'](peer)
    .catch(() => undefined);
}

/** Returns a peer's position in the Kademlia key space: the hash of its multihash. */
export function placeOf(peer: PeerId): Uint8Array {
  return new Uint8Array(createHash('sha256').update(peer.toMultihash().bytes).digest());
}

/** Returns the peers sorted by their distance from `from` in the key space, the closest first. */
export function sortByDistance(from: PeerId, peers: readonly PeerId[]): readonly PeerId[] {
  const target = placeOf(from);
  return peers
    .map((peer) => ({ peer, distance: placeOf(peer).map((byte, at) => byte ^ target[at]!) }))
    .sort((a, b) => Buffer.compare(a.distance, b.distance))
    .map(({ peer }) => peer);
}

/** Returns the peers in the routing table that are closest to a position in the key space. */
export function listClosestPeers(libp2p: MeshLibp2p, place: Uint8Array, count: number): readonly PeerId[] {
  return kadOf(libp2p).routingTable.closestPeers(place, { count });
}

/** Sends one FIND_NODE request. kad-dht stores the returned addresses, so that those peers can be dialed. */
export async function askForCloser(
  libp2p: MeshLibp2p,
  peer: PeerId,
  key: Uint8Array,
  signal: AbortSignal,
): Promise<readonly PeerId[]> {
  const path = { index: 0, queued: 0, running: 0, total: 0 };
  const events = kadOf(libp2p).network.sendRequest(peer, { type: 'FIND_NODE', key }, { signal, path });
  for await (const event of events) {
    if (event.name === 'QUERY_ERROR') throw event.error;
    if (event.name === 'PEER_RESPONSE') return event.closer.map(({ id }) => id);
  }
  throw new Error('no answer');
}
