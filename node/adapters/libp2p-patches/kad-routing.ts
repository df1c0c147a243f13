/** Adapts kad-dht's routing table and FIND_NODE requests, so that a lookup costs only the nodes that it asks. */
import type { PeerId, PeerInfo } from '@libp2p/interface';
import type { MeshLibp2p } from '../libp2p-node.ts';

/** Internals of the kad-dht class that its public interface omits. */
interface KadInside {
  onPeerConnect(peer: PeerInfo): Promise<void>;
  readonly routingTable: {
    closestPeers(place: Uint8Array, options: { count: number }): PeerId[];
    pingContact(contact: { readonly peerId: PeerId }): Promise<boolean>;
    remove(peer: PeerId): Promise<void>;
  };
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
    // This fails only while the node stops.
    dht.routingTable.remove(detail).catch(() => undefined);
  });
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
