/** The dependencies and options of the libp2p transport, and the methods that it adds to the `Transport` port. */
import type { Stream } from '@libp2p/interface';
import type { Registry } from 'prom-client';
import type { NodeId } from '../../protocol/brand.ts';
import type { Clock, Rng, Store, Transport } from '../../protocol/ports.ts';
import type { DirectLanesCounts } from './direct-lanes.ts';
import type { GossipGateCounts } from './gossip-gate.ts';
import type { Libp2pSettings, MeshLibp2p } from './libp2p-node.ts';
import type { Links, NodeCard } from './peers/index.ts';

export interface Libp2pTransportComponents {
  readonly store: Store;
  readonly clock: Clock;
  readonly rng: Rng;
}

export interface Libp2pTransportInit {
  /** 32 bytes: the Ed25519 seed of the node's key (`Ed25519Keys.exportSeed`). */
  readonly seed: Uint8Array;
  /** Hash of the mesh's name and swarm key fingerprint, lower-case hexadecimal. */
  readonly meshId: string;
  /** All topics that may ever be used; fixed for the life of the node. */
  readonly topics: readonly string[];
  /** The topic on which every node publishes a heartbeat every few seconds; see `lazy-gossip.ts`. */
  readonly beaconTopic?: string;
  /** Whether a publication on that topic is only a heartbeat, which may take a second longer per hop. */
  readonly isBeacon?: (bytes: Uint8Array) => boolean;
  /** Multiaddrs to listen on. Default: TCP and WebSocket on free ports of 127.0.0.1 only. */
  readonly listen?: readonly string[];
  /** Multiaddrs to advertise, for example behind port forwarding. Default: the listen addresses. */
  readonly announce?: readonly string[];
  /** Multiaddrs of bootstrap nodes, which are redialed until they respond. */
  readonly bootstrap?: readonly string[];
  /** A closed mesh needs `swarmKey`. Default false. */
  readonly isClosed?: boolean;
  /** 32 bytes. */
  readonly swarmKey?: Uint8Array;
  /** Look for nodes of this mesh on the local network. Default false. */
  readonly isMdnsOn?: boolean;
  /** Act as a circuit relay for nodes that cannot be dialed directly. Default false. */
  readonly isRelay?: boolean;
  /** STUN servers as `host:port`. If set, relayed connections are upgraded to WebRTC where possible. Default none. */
  readonly stun?: readonly string[] | undefined;
  /**
   * The UDP port on which this node answers STUN requests. The node's neighbours then use it as their STUN server.
   * Default 0, which is none.
   */
  readonly stunPort?: number | undefined;
  /** Serve the Kademlia DHT while others can dial this node. Default true; false suits one that only serves agents. */
  readonly isDhtServer?: boolean;
  /** Default 15,000, which allows a handshake through a relay over two slow, lossy links. */
  readonly dialTimeoutMs?: number;
  /** How long a publication may wait for the topic's first subscriber. Default 15,000. */
  readonly publishWaitMs?: number;
  /** Target number of connections. Default 24. */
  readonly connectionsWanted?: number;
  /** Connection limit. At the limit, the least needed connection is closed for a new one. Default 300. */
  readonly connectionsMax?: number | undefined;
  /** The name, release and features that this node reports to its neighbours. */
  readonly card?: NodeCard;
  /** Called when a neighbour states its name. */
  readonly onNamed?: (node: NodeId, name: string) => void;
  /** The allow-list for inbound and outbound connections. Default: all nodes. */
  readonly mayConnect?: (node: NodeId) => boolean;
  /** Called once a neighbour has proved that another running node has this key, and takes precedence. */
  readonly onDuplicate?: () => void;
  /** Of two nodes with one key, the one that has moved last yields. */
  readonly movedAtMs?: number | undefined;
  /** Answers a node that presents an invitation. Default: none is accepted. */
  readonly onInvitation?: Libp2pSettings['onInvitation'];
  /** A neighbour's application-specific gossipsub score, from -100 (graylisted) to 10. Default 0. */
  readonly scoreOf?: (node: NodeId) => number;
  /** The Prometheus registry for libp2p's and gossipsub's built-in metrics. */
  readonly metrics?: Registry;
}

export interface ConnectionFacts {
  readonly node: NodeId;
  readonly address: string;
  readonly direction: 'inbound' | 'outbound';
  readonly isRelayed: boolean;
}

export interface TransportCounts extends DirectLanesCounts, GossipGateCounts {
  published: number;
  publishFailed: number;
}

export interface Libp2pTransport extends Transport {
  /** Resolves when the node listens. @throws AmpError AMP-1311 when it cannot. */
  listening(): Promise<void>;
  /** Close everything; what is queued fails. Idempotent. */
  stop(): Promise<void>;
  /** Multiaddrs by which others reach this node, with its peer id. */
  addresses(): readonly string[];
  /** Connect to a multiaddr. @throws AmpError AMP-1314 when that fails. */
  dial(address: string, signal?: AbortSignal): Promise<NodeId>;
  connectionList(): readonly ConnectionFacts[];
  /** Registers a handler for a custom protocol, such as blobs. The handler owns the stream. */
  handleStream(protocol: string, handler: (stream: Stream, from: NodeId) => void): Promise<void>;
  /** Opens a stream for a custom protocol, dialing if necessary. @throws AmpError AMP-1314 on failure. */
  openStream(to: NodeId, protocol: string, signal?: AbortSignal): Promise<Stream>;
  /** Returns the gossipsub scores of the connected nodes, for display. */
  scores(): ReadonlyMap<NodeId, number>;
  readonly links: Links;
  counts(): TransportCounts;
  /** The underlying libp2p node, used by `libp2p-directory.ts`. */
  readonly libp2p: MeshLibp2p;
}
