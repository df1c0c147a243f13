/**
 * Rate-limits gossip before gossipsub processes it. Gossipsub verifies each signature and caches each id for two
 * minutes before it calls a topic validator, so a flooding neighbour would otherwise consume CPU and memory unchecked.
 */
import type { PeerId } from '@libp2p/interface';

/** Internals of the gossipsub class that its public interface omits. */
interface GossipArriving {
  handleReceivedMessage(from: PeerId, message: unknown): Promise<void>;
}

/** Patches gossipsub to drop a message unless `mayArrive` allows its neighbour. Drops do not affect peer scores. */
export function limitGossipArrivals(pubsub: unknown, mayArrive: (neighbour: PeerId) => boolean): void {
  const inside = pubsub as GossipArriving;
  const handle = inside.handleReceivedMessage.bind(inside);
  inside.handleReceivedMessage = async (from, message) => {
    if (mayArrive(from)) await handle(from, message);
  };
}
