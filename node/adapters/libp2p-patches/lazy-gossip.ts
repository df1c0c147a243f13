/**
 * Lazy push for the heartbeat topic. A small mesh is fully connected and publishers send to all neighbours directly, so
 * forwarding heartbeats would multiply idle traffic by six. A node therefore only advertises them (IHAVE), to
 * neighbours that may lack a connection and to one random neighbour.
 *
 * In a larger mesh only the heartbeats on that topic are lazy. A node advertises them once a second to the peers to
 * which it would have forwarded each of them.
 *
 * On other topics a message is lazy if it came straight from a publisher that is connected to all of this node's
 * neighbours. They have it already, and one that has lost it asks for it after the next gossipsub heartbeat.
 * @see Leitão, Pereira and Rodrigues 2007, "Epidemic Broadcast Trees"
 */
import { base58btc } from 'multiformats/bases/base58';

/** Internals of the gossipsub class that its public interface omits. */
interface GossipForwarding {
  readonly topics: ReadonlyMap<string, ReadonlySet<string>>;
  readonly mesh: ReadonlyMap<string, ReadonlySet<string>>;
  forwardMessage(
    id: string,
    message: { readonly topic: string; readonly data?: Uint8Array; readonly from?: Uint8Array },
    source?: string,
    ...rest: unknown[]
  ): void;
  selectPeersToForward(topic: string, ...rest: unknown[]): Set<string>;
  doEmitGossip(topic: string, peers: Set<string>, messageIDs: Uint8Array[]): void;
  pushGossip(peer: string, offer: { topicID: string; messageIDs: Uint8Array[] }): void;
}

export interface LazyGossipComponents {
  /** A late heartbeat makes a node suspect, so only the next two functions make this topic lazy. */
  readonly beaconTopic: string | undefined;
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
  { beaconTopic, isLazy, isLazyMessage, wellConnected, drawLot }: LazyGossipComponents,
): void {
  const inside = pubsub as GossipForwarding;
  const select = inside.selectPeersToForward.bind(inside);
  const forward = inside.forwardMessage.bind(inside);
  let isHeldBack = false;
  /** Topics with messages that were not forwarded since the last gossipsub heartbeat. */
  const heldBack = new Set<string>();

  function hasReachedAll(publisher: Uint8Array | undefined, source: string | undefined): boolean {
    return (
      publisher !== undefined && source === base58btc.baseEncode(publisher) && wellConnected().has(source)
    );
  }

  inside.forwardMessage = (id, message, source, ...rest) => {
    const { topic, data, from } = message;
    isHeldBack =
      topic === beaconTopic
        ? isLazy(topic) || (data !== undefined && isLazyMessage(topic, data))
        : hasReachedAll(from, source);
    if (isHeldBack) heldBack.add(topic);
    forward(id, message, source, ...rest);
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
