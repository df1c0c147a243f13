/**
 * Reopens broken gossipsub streams. Gossipsub opens one stream when a neighbour connects and never opens another, so it
 * loses a connected neighbour when that stream breaks or one of two connections closes.
 */
import type { Connection, PeerId, Stream } from '@libp2p/interface';

/** After this many consecutive checks without streams in both directions, the neighbour is reported as broken. */
const brokenChecksMax = 15;

/** Internals of the gossipsub class that its public interface omits. */
export interface GossipStreams {
  readonly protocols: readonly string[];
  readonly streamsOutbound: Map<string, { readonly rawStream: Stream }>;
  readonly streamsInbound: Map<string, { readonly rawStream: Stream }>;
  onPeerConnected(peer: PeerId, connection: Connection): void;
  createOutboundStream(peer: PeerId, connection: Connection): Promise<void>;
}

export interface GossipStreamMonitor {
  /** Checks and repairs the streams to these neighbours. Call it every second. */
  check(peers: readonly PeerId[]): void;
  isBroken(peer: PeerId): boolean;
}

export function monitorGossipStreams(
  pubsub: GossipStreams,
  connectionsOf: (peer: PeerId) => readonly Connection[],
): GossipStreamMonitor {
  let brokenLooks = new Map<string, number>();
  openSideBySide(pubsub);

  /** Reopens missing streams. Returns true if none was missing. */
  function repair(peer: PeerId): boolean {
    const id = peer.toString();
    const open = connectionsOf(peer).filter(({ status }) => status === 'open');
    const inbound = pubsub.streamsInbound.get(id)?.rawStream;
    const isHeard = inbound?.status === 'open' && !inbound.readableEnded;
    // A neighbour sends its subscriptions only on a new stream, so abort the streams that gossipsub has forgotten.
    if (!isHeard) {
      for (const stream of open.flatMap(({ streams }) => streams)) {
        if (stream.direction === 'inbound' && pubsub.protocols.includes(stream.protocol)) {
          stream.abort(new Error('reopen the stream'));
        }
      }
    }
    if (pubsub.streamsOutbound.get(id)?.rawStream.writeStatus === 'writable') return isHeard;
    pubsub.streamsOutbound.delete(id);
    const connection = open.findLast(({ direct }) => direct) ?? open.at(-1);
    if (connection !== undefined) pubsub.onPeerConnected(peer, connection);
    return false;
  }

  return {
    check(peers) {
      const broken = peers.filter((peer) => !repair(peer)).map(String);
      brokenLooks = new Map(broken.map((id) => [id, (brokenLooks.get(id) ?? 0) + 1]));
    },
    isBroken: (peer) => (brokenLooks.get(peer.toString()) ?? 0) >= brokenChecksMax,
  };
}

/** Makes gossipsub open streams concurrently. By default, one unresponsive neighbour would delay all the others. */
function openSideBySide(pubsub: GossipStreams): void {
  const open = pubsub.createOutboundStream.bind(pubsub);
  const opening = new Set<string>();
  pubsub.createOutboundStream = async (peer, connection) => {
    const id = peer.toString();
    if (opening.has(id)) return;
    opening.add(id);
    // The original method handles its own errors.
    void open(peer, connection).finally(() => opening.delete(id));
  };
}
