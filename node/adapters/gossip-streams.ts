/**
 * Gossipsub opens one stream to each neighbour when it comes, and never another. When a stream breaks, or one of two
 * connections ends, it forgets a neighbour that is still there. This file opens what is missing.
 */
import type { Connection, PeerId, Stream } from '@libp2p/interface';

/** Looks without a stream in both directions after which that is a standing failure. */
const standingLooks = 15;

/** What gossipsub's interface leaves out. */
export interface GossipStreams {
  readonly protocols: readonly string[];
  readonly streamsOutbound: Map<string, { readonly rawStream: Stream }>;
  readonly streamsInbound: Map<string, { readonly rawStream: Stream }>;
  onPeerConnected(peer: PeerId, connection: Connection): void;
  createOutboundStream(peer: PeerId, connection: Connection): Promise<void>;
}

export interface GossipKeeper {
  /** Call it every second, with the neighbours of this mesh. */
  look(peers: readonly PeerId[]): void;
  isBroken(peer: PeerId): boolean;
}

export function keepGossipStreams(
  pubsub: GossipStreams,
  connectionsOf: (peer: PeerId) => readonly Connection[],
): GossipKeeper {
  let brokenLooks = new Map<string, number>();
  openSideBySide(pubsub);

  /** True when nothing was missing. */
  function repair(peer: PeerId): boolean {
    const id = peer.toString();
    const open = connectionsOf(peer).filter(({ status }) => status === 'open');
    const inbound = pubsub.streamsInbound.get(id)?.rawStream;
    const isHeard = inbound?.status === 'open' && !inbound.readableEnded;
    // A neighbour tells its topics only on a new stream: end those that gossipsub has forgotten.
    if (!isHeard)
      for (const stream of open.flatMap(({ streams }) => streams))
        if (stream.direction === 'inbound' && pubsub.protocols.includes(stream.protocol))
          stream.abort(new Error('open it anew'));
    if (pubsub.streamsOutbound.get(id)?.rawStream.writeStatus === 'writable') return isHeard;
    pubsub.streamsOutbound.delete(id);
    const connection = open.findLast(({ direct }) => direct) ?? open.at(-1);
    if (connection !== undefined) pubsub.onPeerConnected(peer, connection);
    return false;
  }

  return {
    look(peers) {
      const broken = peers.filter((peer) => !repair(peer)).map(String);
      brokenLooks = new Map(broken.map((id) => [id, (brokenLooks.get(id) ?? 0) + 1]));
    },
    isBroken: (peer) => (brokenLooks.get(peer.toString()) ?? 0) >= standingLooks,
  };
}

/** Gossipsub opens its streams one after the other, so one silent neighbour would keep all others waiting. */
function openSideBySide(pubsub: GossipStreams): void {
  const open = pubsub.createOutboundStream.bind(pubsub);
  const opening = new Set<string>();
  pubsub.createOutboundStream = async (peer, connection) => {
    const id = peer.toString();
    if (opening.has(id)) return;
    opening.add(id);
    // It catches its own failures.
    void open(peer, connection).finally(() => opening.delete(id));
  };
}
