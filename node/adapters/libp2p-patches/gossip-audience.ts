/** Gossipsub sends a topic to every peer that subscribes, grafts or asks. This patch lets the node refuse a peer. */

interface Rpc {
  readonly messages?: readonly { readonly topic: string }[];
}

/** Internals of the gossipsub class that its public interface omits. */
interface GossipSending {
  sendRpc(peer: string, rpc: Rpc): boolean;
  sendRpcInBatch(peers: Set<string>, rpc: Rpc): void;
  pushGossip(peer: string, offer: { readonly topicID: string }): void;
}

export function limitGossipAudience(
  pubsub: unknown,
  mayHear: (peer: string, topic: string) => boolean,
): void {
  const inside = pubsub as GossipSending;

  const send = inside.sendRpc.bind(inside);
  inside.sendRpc = (peer, rpc) =>
    send(peer, { ...rpc, messages: rpc.messages?.filter(({ topic }) => mayHear(peer, topic)) ?? [] });

  const sendBatch = inside.sendRpcInBatch.bind(inside);
  inside.sendRpcInBatch = (peers, rpc) => {
    for (const peer of peers) {
      if (rpc.messages?.some(({ topic }) => !mayHear(peer, topic))) peers.delete(peer);
    }
    sendBatch(peers, rpc);
  };

  // A peer penalises a node that offers a message and then does not send it.
  const offer = inside.pushGossip.bind(inside);
  inside.pushGossip = (peer, list) => {
    if (mayHear(peer, list.topicID)) offer(peer, list);
  };
}
