/**
 * In a small mesh everybody is connected to everybody, and a publisher sends to all its neighbours itself. Passing its
 * beacons on as well would multiply an idle mesh's traffic by six. So there, on the topic of beacons, a node only tells
 * which messages it has: to the neighbours that may lack a connection, and to one more by lot.
 * @see Leitão, Pereira and Rodrigues 2007, "Epidemic Broadcast Trees": lazy push
 */

/** The parts of gossipsub's class that its interface leaves out. */
interface GossipForwarding {
  readonly topics: ReadonlyMap<string, ReadonlySet<string>>;
  selectPeersToForward(topic: string, ...rest: unknown[]): Set<string>;
  doEmitGossip(topic: string, peers: Set<string>, messageIDs: Uint8Array[]): void;
  pushGossip(peer: string, offer: { topicID: string; messageIDs: Uint8Array[] }): void;
}

export interface LazyGossipComponents {
  readonly isLazy: (topic: string) => boolean;
  /** Peer ids of the neighbours that are connected to all that this node is connected to. */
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
  /** The ids and listeners of the last heartbeat. Gossipsub would offer each message at three of them. */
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
