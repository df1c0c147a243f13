/**
 * Lazy push for the heartbeat topic. A small mesh is fully connected and publishers send to all neighbours directly, so
 * forwarding heartbeats would multiply idle traffic by six. A node therefore only advertises them (IHAVE), to
 * neighbours that may lack a connection and to one random neighbour.
 * @see Leitão, Pereira and Rodrigues 2007, "Epidemic Broadcast Trees"
 */

/** Internals of the gossipsub class that its public interface omits. */
interface GossipForwarding {
  readonly topics: ReadonlyMap<string, ReadonlySet<string>>;
  selectPeersToForward(topic: string, ...rest: unknown[]): Set<string>;
  doEmitGossip(topic: string, peers: Set<string>, messageIDs: Uint8Array[]): void;
  pushGossip(peer: string, offer: { topicID: string; messageIDs: Uint8Array[] }): void;
}

export interface LazyGossipComponents {
  readonly isLazy: (topic: string) => boolean;
  /** Returns the peer ids of neighbours that are connected to all of this node's neighbours. */
  readonly wellConnected: () => ReadonlySet<string>;
  readonly drawLot: () => number;
}

export function gossipLazily(
  pubsub: unknown,
  { isLazy, wellConnected, drawLot }: LazyGossipComponents,
): void {
  const inside = pubsub as GossipForwarding;
  const select = inside.selectPeersToForward.bind(inside);
  inside.selectPeersToForward = (topic, ...rest) => (isLazy(topic) ? new Set() : select(topic, ...rest));
  const emit = inside.doEmitGossip.bind(inside);
  /**
   * The ids and peers of the last gossipsub heartbeat. By default gossipsub would advertise each message three times.
   */
  let last = { ids: new WeakSet<Uint8Array>(), peers: new Set<string>() };
  inside.doEmitGossip = (topic, peers, ids) => {
    if (!isLazy(topic) || ids.length === 0) return emit(topic, peers, ids);
    const all = [...(inside.topics.get(topic) ?? [])];
    const [served, drawn] = [wellConnected(), all[drawLot() % all.length]];
    const fresh = ids.filter((id) => !last.ids.has(id));
    for (const peer of all) {
      const messageIDs = last.peers.has(peer) ? fresh : ids;
      if (!served.has(peer) || peer === drawn) inside.pushGossip(peer, { topicID: topic, messageIDs });
    }
    last = { ids: new WeakSet(ids), peers: new Set(all) };
  };
}
