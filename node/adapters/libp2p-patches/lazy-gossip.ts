/**
 * Lazy push for the heartbeat topic. A small mesh is fully connected and publishers send to all neighbours directly, so
 * forwarding heartbeats would multiply idle traffic by six. A node therefore only advertises them (IHAVE), to
 * neighbours that may lack a connection and to one random neighbour.
 *
 * In a larger mesh only the heartbeats on that topic are lazy. A node advertises them once a second to the peers to
 * which it would have forwarded each of them.
 * @see Leitão, Pereira and Rodrigues 2007, "Epidemic Broadcast Trees"
 */

/** Internals of the gossipsub class that its public interface omits. */
interface GossipForwarding {
  readonly topics: ReadonlyMap<string, ReadonlySet<string>>;
  readonly mesh: ReadonlyMap<string, ReadonlySet<string>>;
  forwardMessage(
    id: string,
    message: { readonly topic: string; readonly data?: Uint8Array },
    ...rest: unknown[]
  ): void;
  selectPeersToForward(topic: string, ...rest: unknown[]): Set<string>;
  doEmitGossip(topic: string, peers: Set<string>, messageIDs: Uint8Array[]): void;
  pushGossip(peer: string, offer: { topicID: string; messageIDs: Uint8Array[] }): void;
}

export interface LazyGossipComponents {
  /** Whether all messages on the topic are lazy. */
  readonly isLazy: (topic: string) => boolean;
  /** Whether this message is lazy, on a topic whose other messages are not. */
  readonly isLazyMessage: (topic: string, bytes: Uint8Array) => boolean;
  /** Returns the peer ids of neighbours that are connected to all of this node's neighbours. */
  readonly wellConnected: () => ReadonlySet<string>;
  readonly drawLot: () => number;
}

export function gossipLazily(
  pubsub: unknown,
  { isLazy, isLazyMessage, wellConnected, drawLot }: LazyGossipComponents,
): void {
  const inside = pubsub as GossipForwarding;
  const select = inside.selectPeersToForward.bind(inside);
  const forward = inside.forwardMessage.bind(inside);
  let isHeldBack = false;
  /** Topics with messages that were not forwarded since the last gossipsub heartbeat. */
  const heldBack = new Set<string>();
  inside.forwardMessage = (id, message, ...rest) => {
    const { topic, data } = message;
    isHeldBack = isLazy(topic) || (data !== undefined && isLazyMessage(topic, data));
    if (isHeldBack) heldBack.add(topic);
    forward(id, message, ...rest);
  };
  inside.selectPeersToForward = (topic, ...rest) => (isHeldBack ? new Set() : select(topic, ...rest));
  const emit = inside.doEmitGossip.bind(inside);
  /**
   * The ids and peers of the last gossipsub heartbeat. By default gossipsub would advertise each message three times.
   */
  let last = { ids: new WeakSet<Uint8Array>(), peers: new Set<string>() };
  inside.doEmitGossip = (topic, peers, ids) => {
    const wasHeldBack = heldBack.delete(topic);
    if (ids.length === 0) return;
    if (!isLazy(topic)) {
      // Gossipsub advertises only to peers outside its mesh.
      for (const peer of wasHeldBack ? (inside.mesh.get(topic) ?? []) : []) {
        inside.pushGossip(peer, { topicID: topic, messageIDs: ids });
      }
      return emit(topic, peers, ids);
    }
    const all = [...(inside.topics.get(topic) ?? [])];
    const served = wellConnected();
    const drawn = all[drawLot() % all.length];
    const fresh = ids.filter((id) => !last.ids.has(id));
    for (const peer of all) {
      const messageIDs = last.peers.has(peer) ? fresh : ids;
      if (!served.has(peer) || peer === drawn) inside.pushGossip(peer, { topicID: topic, messageIDs });
    }
    last = { ids: new WeakSet(ids), peers: new Set(all) };
  };
}
