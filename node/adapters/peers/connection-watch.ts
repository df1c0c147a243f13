/**
 * Ends the connections that are of no use: silent ones, relayed ones beside a direct one, those of nodes that are no
 * longer let in, and at a full node the one that is needed least. Any byte is a sign of life, so a slow link whose pings
 * wait behind large messages stays.
 */
import type { Connection, Stream } from '@libp2p/interface';
import { PING_PROTOCOL } from '@libp2p/ping';
import type { NodeId } from '../../../protocol/brand.ts';
import type { MeshLibp2p } from '../libp2p-node.ts';
import { toNodeId } from '../node-id.ts';
import { spareWindowUpdates } from '../small-packets.ts';
import { gossipPartnersOf, insideOf } from './libp2p-inside.ts';

/**
 * Silence is counted in looks, one a second, so the time in which this process stood still does not count.
 * Judgement: half of the 30 s in which the ways that led through a vanished relay are to be replaced.
 */
const silentLooksMax = 15;
/** A connection is pinged when it has been quiet for so long, in either direction. */
const quietLooksMax = 5;
/**
 * A node that connects a second time may have lost the first connection: that one must answer a ping this soon.
 * So must a new relayed one bring its first byte: now and then one carries nothing after its handshake.
 */
const doubtedLooksMax = 6;
/** What is under way on a relayed connection has this long once there is a direct one. */
const replacedLooksMax = 5;

export interface ConnectionWatchComponents {
  readonly libp2p: MeshLibp2p;
  readonly mayConnect: (node: NodeId) => boolean;
  readonly onSilent: (node: NodeId) => void;
}

interface Watch {
  readonly node: NodeId;
  looksLeft: number;
  /** Since this node last wrote to it. */
  quietLooks: number;
  replacedLooks: number;
}

/** Call the answer every second. */
export function watchConnections(
  { libp2p, mayConnect, onSilent }: ConnectionWatchComponents,
  { connectionsMax }: { readonly connectionsMax: number },
): () => void {
  /** The oldest first. */
  const watched = new Map<Connection, Watch>();
  const spared = new WeakSet<Stream>();

  libp2p.addEventListener('connection:open', ({ detail: connection }) => {
    const node = toNodeId(connection.remotePeer);
    if (node === undefined) return;
    for (const [older, watch] of watched) {
      if (watch.node !== node) continue;
      watch.looksLeft = Math.min(watch.looksLeft, doubtedLooksMax);
      void ping(older);
    }
    if (watched.size >= connectionsMax) freeCapacity();
    const looksLeft = connection.direct ? silentLooksMax : doubtedLooksMax;
    const watch = { node, looksLeft, quietLooks: 0, replacedLooks: 0 };
    watched.set(connection, watch);
    const { maConn } = insideOf(connection);
    maConn.addEventListener('message', () => {
      watch.looksLeft = silentLooksMax;
    });
    // Says that all which was to be written has been.
    maConn.addEventListener('idle', () => {
      watch.quietLooks = 0;
    });
  });
  libp2p.addEventListener('connection:close', ({ detail }) => watched.delete(detail));

  /** Who called first has long learned of other nodes. Those that pass on this node's gossip stay, if others can go. */
  function freeCapacity(): void {
    const needed = gossipPartnersOf(libp2p);
    const callers = [...watched.keys()].filter(({ direction }) => direction === 'inbound');
    const least = callers.find(({ remotePeer }) => !needed.has(remotePeer.toString())) ?? callers[0];
    if (least !== undefined) end(least, 'room for a newcomer');
  }

  function end(connection: Connection, why: string): void {
    watched.delete(connection);
    connection.abort(new Error(why));
  }

  async function ping(connection: Connection): Promise<void> {
    const options = { signal: AbortSignal.timeout(silentLooksMax * 1_000), runOnLimitedConnection: true };
    try {
      // Agreeing on the protocol is a question and an answer already.
      const stream = await connection.newStream(PING_PROTOCOL, options);
      // WebRTC has no socket whose bytes would tell of the answer.
      const watch = watched.get(connection);
      if (watch !== undefined) watch.looksLeft = silentLooksMax;
      stream.abort(new Error('answered'));
    } catch {
      // The answer may wait behind large messages. Only silence ends a connection.
    }
  }

  function tend(connection: Connection, watch: Watch): void {
    if (++watch.quietLooks > quietLooksMax || watch.looksLeft === silentLooksMax - quietLooksMax - 1) {
      watch.quietLooks = 0;
      void ping(connection);
    }
    for (const stream of connection.streams) {
      if (stream.protocol === '' || spared.has(stream)) continue;
      spared.add(stream);
      spareWindowUpdates(stream);
    }
  }

  return () => {
    for (const [connection, watch] of watched) {
      const isReplaced =
        !connection.direct && libp2p.getConnections(connection.remotePeer).some(({ direct }) => direct);
      watch.replacedLooks = isReplaced ? watch.replacedLooks + 1 : 0;
      if (!mayConnect(watch.node)) end(connection, 'not let in');
      else if (watch.replacedLooks > doubtedLooksMax + replacedLooksMax)
        end(connection, 'replaced by a direct connection');
      else if (--watch.looksLeft < 0) {
        onSilent(watch.node);
        end(connection, 'silent');
      } else tend(connection, watch);
    }
  };
}
