/**
 * Finds the way to a node that no neighbour knows. Every node connects to the DHT servers closest to its own id when it
 * joins, so these servers know the node's addresses, and can relay to it if it is hidden.
 */
import type { PeerId } from '@libp2p/interface';
import { findClosest } from '../closest-lookup.ts';
import type { MeshLibp2p } from '../libp2p-node.ts';
import { askForCloser, listClosestPeers, placeOf } from '../libp2p-patches/kad-routing.ts';

const relayCount = 3;
/** Allows a new connection across the world, and leaves time for further steps within one dial. */
const stepTimeoutMs = 4_000;

/**
 * Connects to the DHT servers closest to `peer`, and returns the circuit addresses through them.
 * The peer store then has the peer's own addresses.
 */
export async function findRelays(
  libp2p: MeshLibp2p,
  peer: PeerId,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const target = placeOf(peer);
  // Asking the node itself would wait for the very dial that this lookup serves.
  const others = (peers: readonly PeerId[]) => peers.filter((id) => !id.equals(peer));
  async function ask(server: PeerId, asked: AbortSignal) {
    const limited = AbortSignal.any([asked, AbortSignal.timeout(stepTimeoutMs)]);
    return others(await askForCloser(libp2p, server, peer.toMultihash().bytes, limited));
  }
  const known = others(listClosestPeers(libp2p, target, 20));
  const { peers } = await findClosest(
    { self: libp2p.peerId, isClient: true, placeOf, known, ask },
    { target, count: relayCount, signal },
  );
  return peers.map((relay) => `/p2p/${relay}/p2p-circuit`);
}
