/**
 * Keeps a node connected: dials what the configuration names, whom it knew before the restart, and whom the local
 * network or the others make known. Every dial of a node by its name comes here, also those of libp2p's own services.
 */
import { setMaxListeners } from 'node:events';
import { type Connection, isPeerId, type PeerId, type PeerInfo } from '@libp2p/interface';
import type { NodeId } from '../../../protocol/brand.ts';
import type { Clock, Rng } from '../../../protocol/ports.ts';
import { planDials, planRetryMs } from '../dial-plan.ts';
import type { MeshLibp2p } from '../libp2p-node.ts';
import { toNodeId, toPeerId } from '../node-id.ts';
import { addressesMax, isRelayed, nodeInAddress, orderAddresses, withoutName } from './addresses.ts';
import type { KnownPeers } from './known-peers.ts';
import { componentsOf } from './libp2p-inside.ts';
import { type DialState, type Race, raceAddresses } from './race-addresses.ts';

/** Known peers are dialed spread over this time, so that a mesh that restarts together does not storm. */
const startJitterMs = 2_000;
/** Above the 1,000 known peers, so that these never keep a new one out. */
const candidatesMax = 2_048;
const parallelMax = 16;
/** A node that was only heard of is forgotten after so many failures in a row; one that was met, never. */
const failuresMax = 12;
/** For a day after a node was last seen, the time from one dial to the next stops growing at this failure: 4 to 8 s. */
const eager = { forMs: 24 * 3_600_000, failureCount: 5 };
/** With fewer connections a node holds on to its configured addresses; with more it leaves their room to newcomers. */
const connectionsFew = 8;
/** Nodes that fell silent and are dialed even by a node with enough connections: they may be a mesh's other half. */
const silencedMax = 4;

export interface PeerDialerComponents {
  readonly clock: Clock;
  readonly rng: Rng;
  readonly knownPeers: KnownPeers;
  readonly libp2p: MeshLibp2p;
  /** Addresses of the node by way of neighbours, without its name. */
  readonly relayedConnectionsTo: (node: NodeId) => readonly string[];
  readonly mayConnect: (node: NodeId) => boolean;
}

export interface PeerDialerInit {
  readonly bootstrap: readonly string[];
  readonly connectionsWanted: number;
  readonly hasWebRtc: boolean;
  readonly dialTimeoutMs: number;
}

/** A node that is configured or was met, and how the last dial went. */
export interface WantedPeer {
  readonly node: NodeId | undefined;
  readonly isConfigured: boolean;
  readonly isConnected: boolean;
  readonly states: ReadonlyMap<string, DialState>;
}

export interface PeerDialer {
  start(): void;
  /** Dial what is due; call it every second. */
  plan(): void;
  /** A neighbour is connected to this node just now. */
  heardOf(node: NodeId, addresses: readonly string[]): void;
  /** The node itself told its addresses: they replace all earlier ones. */
  met(node: NodeId, addresses: readonly string[]): void;
  addressesOf(node: NodeId): readonly string[];
  onPeerDown(node: NodeId): void;
  onSilent(node: NodeId): void;
  wanted(): readonly WantedPeer[];
  setBootstrap(addresses: readonly string[]): void;
  stop(): void;
}

interface Candidate {
  /** The node, or for a configured address without a name the address itself. */
  readonly key: string;
  /** For an address without a name: who answered there last. */
  peer: PeerId | undefined;
  configured: readonly string[];
  addresses: readonly string[];
  seenAtMs: number | undefined;
  dialing: Promise<Connection> | undefined;
  /** Ends the dial under way. */
  cancel: (() => void) | undefined;
  race?: Race | undefined;
  onCalled?: ((connection: Connection) => void) | undefined;
  states: Map<string, DialState>;
  failureCount: number;
  retryAtMs: number;
}

export function createPeerDialer(components: PeerDialerComponents, init: PeerDialerInit): PeerDialer {
  const { clock, rng, knownPeers, libp2p, relayedConnectionsTo, mayConnect } = components;
  const self = toNodeId(libp2p.peerId);
  const candidates = new Map<string, Candidate>();
  const random = () => rng.uint32() / 2 ** 32;
  let silenced: readonly string[] = [];
  let isStopped = false;

  const { connectionManager } = componentsOf(libp2p);
  const openByAddress = connectionManager.openConnection.bind(connectionManager);
  connectionManager.openConnection = async (target, options) => {
    const node = isPeerId(target) ? toNodeId(target) : undefined;
    if (node === undefined || node === self || isStopped) return openByAddress(target, options);
    const candidate = candidateOf(node);
    return connectionOf(candidate) ?? untilAborted(dial(candidate), options?.signal);
  };

  function candidateOf(key: string): Candidate {
    const candidate = candidates.get(key) ?? {
      key,
      peer: toPeerId(key as NodeId),
      configured: [],
      addresses: [],
      seenAtMs: undefined,
      dialing: undefined,
      cancel: undefined,
      states: new Map(),
      failureCount: 0,
      retryAtMs: clock.nowMs(),
    };
    if (!candidates.has(key) && candidates.size >= candidatesMax) forgetOne();
    if (key !== self) candidates.set(key, candidate);
    return candidate;
  }

  /** One that was only heard of, or else the one seen longest ago. */
  function forgetOne(): void {
    const idle = [...candidates.values()].filter(
      (one) => one.configured.length === 0 && one.dialing === undefined,
    );
    const [least] = idle.sort((a, b) => (a.seenAtMs ?? 0) - (b.seenAtMs ?? 0));
    if (least !== undefined) candidates.delete(least.key);
  }

  /** A direct one before a relayed one, and the newest: an older one may lead to where the node no longer is. */
  function connectionOf({ peer }: Candidate): Connection | undefined {
    const open =
      peer === undefined ? [] : libp2p.getConnections(peer).filter(({ status }) => status === 'open');
    return open.findLast(({ direct }) => direct) ?? open.at(-1);
  }

  function heardOf(node: NodeId, addresses: readonly string[]): void {
    const candidate = candidateOf(node);
    if (connectionOf(candidate) !== undefined) return;
    // Hearsay fills half of the list at most, and is never written to disk.
    const told = addresses.slice(0, addressesMax / 2).map(withoutName);
    candidate.addresses = [...new Set([...candidate.addresses.slice(0, addressesMax / 2), ...told])];
    candidate.retryAtMs = Math.min(candidate.retryAtMs, clock.nowMs());
    candidate.race?.add(named([...orderAddresses(told), ...relayedConnectionsTo(node)], candidate.peer));
  }

  /** The node has called first: who waits for a dial takes this connection. */
  function onConnection({ detail }: CustomEvent<Connection>): void {
    if (detail.direction === 'inbound') candidates.get(toNodeId(detail.remotePeer) ?? '')?.onCalled?.(detail);
  }

  function onDiscovery({ detail }: CustomEvent<PeerInfo>): void {
    const node = toNodeId(detail.id);
    if (node === undefined) return;
    heardOf(node, detail.multiaddrs.map(String));
    plan();
  }

  function plan(): void {
    if (isStopped) return;
    const nowMs = clock.nowMs();
    const hasFew = libp2p.getPeers().length < Math.max(connectionsFew, init.connectionsWanted);
    const all = [...candidates.values()].map((one) => {
      const connection = connectionOf(one);
      // A relayed node is tried directly from time to time.
      if (connection?.direct === false && one.retryAtMs <= nowMs) void dial(one);
      const isNamed = one.configured.length > 0 && (hasFew || one.states.size === 0 || one.failureCount > 0);
      return {
        key: one.key,
        isPinned: isNamed || silenced.includes(one.key),
        isConnected: connection !== undefined,
        isDialing: one.dialing !== undefined && connection === undefined,
        retryAtMs: one.retryAtMs,
      };
    });
    const planned = planDials({
      nowMs,
      candidates: all,
      connectionsWanted: init.connectionsWanted,
      parallelMax,
    });
    for (const { key } of planned) void dial(candidateOf(key));
  }

  /** One dial at a time for each node, which all who want it share. */
  function dial(candidate: Candidate): Promise<Connection> {
    if (candidate.dialing !== undefined) return candidate.dialing;
    const controller = new AbortController();
    setMaxListeners(0, controller.signal);
    const cancel = () => controller.abort(new Error('no answer in time'));
    candidate.cancel = cancel;
    const later = (call: () => void) => clock.setTimer(clock.nowMs() + init.dialTimeoutMs, call);
    const startedAtMs = clock.nowMs();
    const isShakingHands = () => [...candidate.states.values()].includes('no-handshake');
    // A handshake under way gets twice the time: beginning anew would only add to a busy machine's work.
    let cancelTimeout = later(() => {
      if (isShakingHands()) cancelTimeout = later(cancel);
      else cancel();
    });
    const called = Promise.withResolvers<Connection>();
    candidate.onCalled = (connection) => {
      called.resolve(connection);
      // A handshake goes on: if both ends gave up theirs for the other's, none would be left.
      if (!isShakingHands()) cancel();
    };
    const reaching = reach(candidate, controller.signal).finally(() => {
      cancelTimeout();
      Object.assign(candidate, {
        dialing: undefined,
        cancel: undefined,
        race: undefined,
        onCalled: undefined,
      });
    });
    candidate.dialing = Promise.race([called.promise, reaching]);
    candidate.dialing.then(
      ({ remotePeer, direct }) => {
        candidate.peer = remotePeer;
        candidate.failureCount = 0;
        candidate.retryAtMs =
          clock.nowMs() + planRetryMs(direct || init.hasWebRtc ? 1 : failuresMax, random());
      },
      () => waitLonger(candidate, startedAtMs),
    );
    return candidate.dialing;
  }

  async function reach(candidate: Candidate, signal: AbortSignal): Promise<Connection> {
    candidate.states = new Map();
    const onState = (address: string, state: DialState) =>
      void candidate.states.set(withoutName(address), state);
    const race = (addresses: readonly string[]) => {
      candidate.race = raceAddresses(libp2p, clock, {
        addresses,
        silentMs: init.dialTimeoutMs / 3,
        signal,
        onState,
      });
      return candidate.race.winner;
    };
    const node = candidate.key as NodeId;
    const peer = toPeerId(node);
    if (peer === undefined) return race(candidate.configured);
    if (!mayConnect(node)) throw new Error('it is not let in');
    const ways = [...candidate.configured, ...orderAddresses(await findAddresses(candidate, peer, signal))];
    // The two agree on WebRTC over their relayed connection; the one with the lower name begins.
    const byWebRtc = init.hasWebRtc && self! < node ? ['/webrtc'] : [];
    const all =
      connectionOf(candidate) === undefined
        ? [...ways, ...relayedConnectionsTo(node)]
        : [...ways.filter((one) => !isRelayed(one)), ...byWebRtc];
    return race(named(all, peer));
  }

  /** What is known here; the table of routes is asked only when that is nothing. */
  async function findAddresses(
    candidate: Candidate,
    peer: PeerId,
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const stored = await libp2p.peerStore.getInfo(peer).catch(() => undefined);
    const known = [...candidate.addresses, ...(stored?.multiaddrs.map(String) ?? [])];
    if (known.length + candidate.configured.length > 0 || candidate.seenAtMs !== undefined) return known;
    if (relayedConnectionsTo(candidate.key as NodeId).length > 0) return known;
    return (await libp2p.peerRouting.findPeer(peer, { signal })).multiaddrs.map(String);
  }

  function waitLonger(candidate: Candidate, startedAtMs: number): void {
    const { configured, seenAtMs } = candidate;
    const count = ++candidate.failureCount;
    const isEager = configured.length > 0 || clock.nowMs() - (seenAtMs ?? 0) < eager.forMs;
    const counted =
      connectionOf(candidate) !== undefined
        ? failuresMax
        : isEager
          ? Math.min(count, eager.failureCount)
          : count;
    candidate.retryAtMs = startedAtMs + planRetryMs(counted, random());
    if (configured.length === 0 && seenAtMs === undefined && count >= failuresMax)
      candidates.delete(candidate.key);
  }

  function setBootstrap(addresses: readonly string[]): void {
    for (const candidate of candidates.values()) candidate.configured = [];
    for (const address of addresses) {
      const candidate = candidateOf(nodeInAddress(address) ?? address);
      candidate.configured = [...candidate.configured, withoutName(address)];
    }
  }

  return {
    plan,
    heardOf,
    setBootstrap,
    start() {
      setBootstrap(init.bootstrap);
      for (const { node, addresses, seenAtMs } of knownPeers.list()) {
        const candidate = Object.assign(candidateOf(node), { addresses, seenAtMs });
        if (candidate.configured.length === 0) candidate.retryAtMs += Math.floor(random() * startJitterMs);
      }
      libp2p.addEventListener('connection:open', onConnection);
      libp2p.addEventListener('peer:discovery', onDiscovery);
      plan();
    },
    met(node, told) {
      const candidate = candidateOf(node);
      const addresses = orderAddresses(told);
      const isNew = addresses.join() !== candidate.addresses.join();
      silenced = silenced.filter((key) => key !== node);
      if (isStopped || (!isNew && clock.nowMs() - (candidate.seenAtMs ?? 0) < eager.forMs / 24)) return;
      Object.assign(candidate, { addresses, seenAtMs: clock.nowMs(), retryAtMs: clock.nowMs() });
      knownPeers.remember(node, addresses);
    },
    addressesOf: (node) => candidates.get(node)?.addresses ?? [],
    onPeerDown(node) {
      const retryAtMs = clock.nowMs() + planRetryMs(1, random());
      Object.assign(candidateOf(node), { seenAtMs: clock.nowMs(), failureCount: 0, retryAtMs });
    },
    onSilent(node) {
      silenced = [...new Set([node, ...silenced])].slice(0, silencedMax);
    },
    wanted: () =>
      [...candidates.values()]
        .filter(
          ({ configured, seenAtMs = 0 }) => configured.length > 0 || clock.nowMs() - seenAtMs < eager.forMs,
        )
        .map((one) => ({
          node: one.peer === undefined ? undefined : toNodeId(one.peer),
          isConfigured: one.configured.length > 0,
          isConnected: connectionOf(one) !== undefined,
          states: one.states,
        })),
    stop() {
      isStopped = true;
      for (const { cancel } of candidates.values()) cancel?.();
      libp2p.removeEventListener('connection:open', onConnection);
      libp2p.removeEventListener('peer:discovery', onDiscovery);
    },
  };
}

function named(addresses: readonly string[], peer: PeerId | undefined): readonly string[] {
  return addresses.map((address) => `${address}/p2p/${peer}`);
}

/** The caller stops waiting; the dial goes on for the others. */
async function untilAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  signal?.throwIfAborted();
  const { promise, reject } = Promise.withResolvers<never>();
  const abort = () => reject(signal?.reason);
  signal?.addEventListener('abort', abort);
  return Promise.race([work, promise]).finally(() => signal?.removeEventListener('abort', abort));
}
