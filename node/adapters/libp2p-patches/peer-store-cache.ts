/**
 * Caches libp2p's peer store. libp2p writes to it for every stream, and kad-dht reads and writes twenty entries for
 * every lookup step. Each access takes a lock and decodes a protobuf record, although the entry rarely changes.
 */
import type { Libp2p, Peer, PeerData, PeerId } from '@libp2p/interface';
import type { Multiaddr } from '@multiformats/multiaddr';
import type { Clock } from '../../../protocol/ports.ts';

/** The cache is emptied this often, so that the store can still expire addresses, which last an hour. */
const lifetimeMs = 600_000;
/** Heuristic: several times the connection limit, at about 3 KiB each. */
const peersMax = 1_024;

export function cachePeerStore(libp2p: Libp2p, clock: Clock): void {
  const { peerStore } = libp2p;
  const peers = new Map<string, Peer>();
  let emptyAtMs = 0;

  function find(id: PeerId): Peer | undefined {
    if (clock.nowMs() < emptyAtMs && peers.size <= peersMax) return peers.get(id.toString());
    emptyAtMs = clock.nowMs() + lifetimeMs;
    peers.clear();
    return undefined;
  }

  function keep(peer: Peer): Peer {
    peers.set(peer.id.toString(), peer);
    return peer;
  }

  // The store emits this event while it holds the peer's write lock, so the cache sees changes in order.
  libp2p.addEventListener('peer:update', ({ detail }) => void keep(detail.peer));
  // The store expires addresses after an hour even while the peer is connected, and kad-dht then stops naming it.
  const identified = new Map<string, Multiaddr[]>();
  libp2p.addEventListener('peer:identify', ({ detail: { peerId, listenAddrs, connection } }) => {
    if (connection.status === 'open') identified.set(peerId.toString(), listenAddrs);
  });
  libp2p.addEventListener('peer:disconnect', ({ detail }) => identified.delete(detail.toString()));
  peerStore.getInfo = async (id, options) => {
    const peer = find(id) ?? keep(await peerStore.get(id, options));
    const stored = peer.addresses.map(({ multiaddr }) => multiaddr);
    return { id: peer.id, multiaddrs: stored.length > 0 ? stored : (identified.get(id.toString()) ?? []) };
  };
  const merge = peerStore.merge.bind(peerStore);
  peerStore.merge = async (id, data, options) => {
    const peer = find(id);
    if (peer !== undefined && contains(peer, data)) return peer;
    return keep(await merge(id, data, options));
  };
}

/** Whether merging `data` would leave the peer unchanged. */
function contains(peer: Peer, { protocols = [], multiaddrs = [], ...rest }: PeerData): boolean {
  return (
    Object.keys(rest).length === 0 &&
    protocols.every((protocol) => peer.protocols.includes(protocol)) &&
    multiaddrs.every((address) => peer.addresses.some(({ multiaddr }) => multiaddr.equals(address)))
  );
}
