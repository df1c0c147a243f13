/** The parts of libp2p that its interfaces leave out. `links.test.ts` fails when a new release moves one. */
import type { Socket } from 'node:net';
import type { Connection, DialOptions, DialTarget, PeerId, Transport, Upgrader } from '@libp2p/interface';
import type { Multiaddr } from '@multiformats/multiaddr';
import type { MeshLibp2p } from '../libp2p-node.ts';

interface Components {
  readonly upgrader: Upgrader;
  readonly transportManager: {
    dialTransportForMultiaddr(address: Multiaddr): Transport | undefined;
    getTransports(): readonly { readonly reservationStore?: Reservations }[];
  };
  readonly connectionManager: {
    openConnection(target: DialTarget, options?: DialOptions): Promise<Connection>;
  };
}

/** This node's places at relays. */
interface Reservations {
  hasReservation(relay: PeerId): boolean;
  addRelay(relay: PeerId, type: 'configured'): Promise<unknown>;
}

interface ConnectionInside {
  /** The socket, below encryption: it tells of each piece that arrives. */
  readonly maConn: EventTarget & { readonly socket?: Socket };
}

export function componentsOf(libp2p: MeshLibp2p): Components {
  return (libp2p as unknown as { components: Components }).components;
}

export function insideOf(connection: Connection): ConnectionInside {
  return connection as unknown as ConnectionInside;
}

/** Peer ids of the neighbours to which gossip is passed on unasked. */
export function gossipPartnersOf(libp2p: MeshLibp2p): ReadonlySet<string> {
  const { mesh } = libp2p.services.pubsub as unknown as { mesh: Map<string, Set<string>> };
  return new Set([...mesh.values()].flatMap((peers) => [...peers]));
}

/** libp2p makes a TCP packet of each frame. From now on, what one turn writes to this connection leaves together. */
export function gatherWrites(connection: Connection): void {
  const { socket } = insideOf(connection).maConn;
  if (socket === undefined) return;
  const write = socket.write.bind(socket);
  socket.write = (bytes: Uint8Array) => {
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    return write(bytes);
  };
}
