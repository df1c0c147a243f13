/**
 * Implements `Directory` on the Kademlia DHT. kad-dht finds the nodes closest to a key, and a custom protocol stores
 * signed records on them. kad-dht's own storage is unsuitable: a value has only one author per key, and provider
 * records are unsigned and capped at twenty, so one malicious node could end a lookup.
 */
import { createHash } from 'node:crypto';
import type { PeerId, Stream } from '@libp2p/interface';
import type { NodeId } from '../../protocol/brand.ts';
import { compareBytes, toHex } from '../../protocol/bytes.ts';
import { oldestKey } from '../../protocol/collections/bounded.ts';
import { planTravelMs } from '../../protocol/connections/travel-time.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Clock, Directory, DirectoryEvent, LookupHop, RecordValidator } from '../../protocol/ports.ts';
import { findClosest as lookUp } from './closest-lookup.ts';
import { askForCloser, listClosestPeers, placeOf } from './libp2p-patches/kad-routing.ts';
import type { Libp2pTransport } from './libp2p-transport-types.ts';
import { toNodeId } from './node-id.ts';
import { askHolder, recordKeyBytes, serveRecordRequest } from './record-protocol.ts';
import { createRecordStore, recordBytesMax } from './record-store.ts';
import { timeoutSignal } from './timeout-signal.ts';
import { TokenBucket } from './token-bucket.ts';

/** Kademlia's k. A read asks this many nodes, because newer nodes may be closer to the key than a record's holders. */
const bucketSize = 20;
/** If half of the mesh fails at once, one record in 256 loses all eight copies until it is republished. */
const holderCountDefault = 8;
/** Time for the first neighbour to enter the routing table, and for its neighbours to be dialed. */
const joinDelayMs = 1_000;
const rejoinMs = 60_000;
/** Number of record holders queried concurrently. */
const parallelMax = 8;
/** Maximum number of concurrent requests. Up to `waitingMax` more are queued, and the rest fail. */
const requestsMax = 16;
const waitingMax = 256;
const lookupTimeoutMs = 10_000;
/** Timeout of one lookup step, so that a dead node cannot use up the whole lookup timeout. */
const stepTimeoutMs = 2_500;
const holderTimeoutMs = 4_000;
/** Maximum number of records in one result. */
const recordsMax = 1_024;
/** Request rate limit per remote node. Republishing a thousand records takes under a minute. */
const askerRate = { perSecond: 20, burst: 200 };
const askersMax = 1_024;

export interface Libp2pDirectoryComponents {
  readonly transport: Libp2pTransport;
  readonly clock: Clock;
  readonly validateRecord: RecordValidator;
}

export interface Libp2pDirectoryInit {
  readonly meshId: string;
  /** Number of nodes that store each record. Default 8. */
  readonly holderCount?: number;
}

export interface Libp2pDirectory extends Directory {
  /** Fails pending requests with `stopped`. Call it before stopping the transport. Idempotent. */
  stop(): void;
  counts(): { readonly asked: number; readonly answered: number; readonly refused: number };
}

/**
 * Creates the directory. The function registers a stream handler immediately, so call it before the transport
 * starts.
 */
export function createLibp2pDirectory(
  components: Libp2pDirectoryComponents,
  init: Libp2pDirectoryInit,
): Libp2pDirectory {
  const { transport, clock, validateRecord } = components;
  const { holderCount = holderCountDefault } = init;
  const protocol = `/amp/${init.meshId}/record/1`;
  const shelf = createRecordStore(validateRecord);
  const askers = new Map<NodeId, TokenBucket>();
  const counts = { asked: 0, answered: 0, refused: 0 };
  const stopped = new AbortController();
  const waiting: (() => void)[] = [];
  let underWay = 0;
  let listener: ((event: DirectoryEvent) => void) | undefined;
  let cancelJoin: (() => void) | undefined;
  transport.libp2p.addEventListener('peer:identify', join);
  transport.libp2p.addEventListener('peer:disconnect', () => {
    if (transport.libp2p.getConnections().length > 0) return;
    // An isolated node joins again with its next connection.
    cancelJoin?.();
    cancelJoin = undefined;
  });
  const serving = transport.handleStream(protocol, answer);
  // Registering the handler fails only if the transport already has a directory. Every request then reports
  // the error.
  serving.catch(() => undefined);

  function answer(stream: Stream, from: NodeId): void {
    if (stopped.signal.aborted || !isInRate(from)) {
      counts.refused++;
      stream.abort(new Error('too many requests'));
      return;
    }
    const handler = {
      put: (key: Uint8Array, record: Uint8Array) => shelf.put(key, record, clock.nowMs()),
      get: (key: Uint8Array) => shelf.get(key, clock.nowMs()),
    };
    serveRecordRequest(stream, handler, timeout(holderTimeoutMs, from)).then(
      () => counts.answered++,
      () => counts.refused++,
    );
  }

  /** Allows `workMs`, plus the travel time of `count` requests to the node, or to unconnected nodes. */
  function timeout(workMs: number, node: NodeId | undefined, count = 1): AbortSignal {
    return timeoutSignal(workMs + count * planTravelMs(transport.roundTrips?.(), node));
  }

  function isInRate(from: NodeId): boolean {
    const bucket = askers.get(from) ?? new TokenBucket(askerRate, clock.nowMs());
    if (!askers.has(from) && askers.size >= askersMax) askers.delete(oldestKey(askers));
    askers.set(from, bucket);
    return bucket.take(1, clock.nowMs());
  }

  /** Runs a request within the concurrency limit and reports its result in exactly one event. */
  function run(request: string, work: (signal: AbortSignal) => Promise<DirectoryEvent>): void {
    const fail = (reason: string) => clock.defer(() => emit({ type: 'directory-failed', request, reason }));
    if (stopped.signal.aborted) fail('stopped');
    else if (waiting.length >= waitingMax) fail('busy');
    else {
      waiting.push(() => void runNow(request, work));
      runNext();
    }
  }

  function runNext(): void {
    if (underWay >= requestsMax) return;
    const next = waiting.shift();
    if (next === undefined) return;
    underWay++;
    next();
  }

  async function runNow(
    request: string,
    work: (signal: AbortSignal) => Promise<DirectoryEvent>,
  ): Promise<void> {
    const signal = AbortSignal.any([
      stopped.signal,
      timeout(lookupTimeoutMs + holderTimeoutMs, undefined, 3),
    ]);
    try {
      await serving;
      await transport.listening();
      emit(await work(signal));
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      const reason = stopped.signal.aborted ? 'stopped' : message;
      emit({ type: 'directory-failed', request, reason });
    } finally {
      underWay--;
      runNext();
    }
  }

  function emit(event: DirectoryEvent): void {
    listener?.(event);
  }

  async function findClosest(wanted: LookupRequest, signal: AbortSignal): Promise<Lookup> {
    const { libp2p } = transport;
    const { key, count, askedCount } = wanted;
    const target = sha256(key);
    const limited = AbortSignal.any([signal, timeout(lookupTimeoutMs, undefined, 2)]);
    const known = listClosestPeers(libp2p, target, Math.max(count, bucketSize));
    const ask = (peer: PeerId, asked: AbortSignal) =>
      askForCloser(libp2p, peer, key, AbortSignal.any([asked, timeout(stepTimeoutMs, toNodeId(peer))]));
    const components = {
      self: libp2p.peerId,
      isClient: libp2p.services.dht.getMode() === 'client',
      placeOf,
      known,
      ask,
    };
    const found = await lookUp(components, { target, count, askedCount, signal: limited });
    const closest = found.peers.flatMap((peer, at) => {
      const node = toNodeId(peer);
      return node === undefined ? [] : [{ node, distance: toShare(found.distances[at]!) }];
    });
    const hops = found.asked.flatMap(({ peer, from, hop, distance, state }) => {
      const node = toNodeId(peer);
      if (node === undefined || state === 'new') return [];
      return { hop, node, from: from && toNodeId(from), distance: toShare(distance), state };
    });
    return { closest, hops, messageCount: found.messageCount };
  }

  async function findHolders(
    key: Uint8Array,
    count: number,
    signal: AbortSignal,
  ): Promise<readonly NodeId[]> {
    const { closest } = await findClosest({ key, count }, signal);
    return closest.map(({ node }) => node);
  }

  /** Kademlia's join: connects to the nodes closest to this one, so that lookups of nearby keys lead here. */
  function join(): void {
    if (cancelJoin !== undefined || stopped.signal.aborted) return;
    joinLater(joinDelayMs, { isFirst: true });
  }

  /**
   * A DHT client joins repeatedly, because other nodes reach it only through its closest servers, and those servers
   * change.
   */
  function joinLater(delayMs: number, { isFirst }: { isFirst: boolean }): void {
    cancelJoin = clock.setTimer(clock.nowMs() + delayMs, () => {
      joinLater(rejoinMs, { isFirst: false });
      if (!isFirst && transport.libp2p.services.dht.getMode() === 'server') return;
      const key = transport.libp2p.peerId.toMultihash().bytes;
      // If it fails, kad-dht's periodic lookup of the same key makes up for it.
      findClosest({ key, count: holderCount }, stopped.signal).catch(() => undefined);
    });
  }

  async function put(
    holder: NodeId,
    key: Uint8Array,
    record: Uint8Array,
    signal: AbortSignal,
  ): Promise<boolean> {
    if (holder === transport.self) return shelf.put(key, record, clock.nowMs());
    const [answered] = await ask(holder, { type: 'put', key, record }, signal);
    return answered?.[0] === 1;
  }

  async function get(holder: NodeId, key: Uint8Array, signal: AbortSignal): Promise<readonly Uint8Array[]> {
    return holder === transport.self
      ? shelf.get(key, clock.nowMs())
      : ask(holder, { type: 'get', key }, signal);
  }

  async function ask(
    holder: NodeId,
    request: Parameters<typeof askHolder>[1],
    signal: AbortSignal,
  ): Promise<readonly Uint8Array[]> {
    counts.asked++;
    const limited = AbortSignal.any([signal, timeout(holderTimeoutMs, holder)]);
    return askHolder(await transport.openStream(holder, protocol, limited), request, limited);
  }

  async function collect(request: string, key: Uint8Array, signal: AbortSignal): Promise<DirectoryEvent> {
    const nodes = await findHolders(key, Math.max(holderCount, bucketSize), signal);
    const answers = await inParallel(nodes, (holder) => get(holder, key, signal));
    const records = new Map<string, Uint8Array>();
    for (const record of answers.flat()) {
      if (records.size < recordsMax && isValid(key, record)) records.set(toHex(record), record);
    }
    const sorted = [...records.values()].sort(compareBytes);
    return { type: 'records-found', request, records: sorted, answeredCount: answers.length };
  }

  function isValid(key: Uint8Array, record: Uint8Array): boolean {
    const facts = validateRecord(key, record);
    return facts !== undefined && facts.expiresAtMs > clock.nowMs();
  }

  return {
    start(newListener) {
      listener ??= newListener;
    },
    closest(request, key, count, askedCount) {
      run(request, async (signal) => {
        const { closest, hops, messageCount } = await findClosest({ key, count, askedCount }, signal);
        return {
          type: 'closest-found',
          request,
          nodes: closest.map(({ node }) => node),
          distances: closest.map(({ distance }) => distance),
          lookupMessageCount: messageCount,
          hops,
        };
      });
    },
    putRecord(request, key, record) {
      checkRecord(key, record);
      run(request, async (signal) => {
        if (!isValid(key, record)) return { type: 'directory-failed', request, reason: 'invalid-record' };
        const nodes = await findHolders(key, holderCount, signal);
        const kept = await inParallel(nodes, (holder) => put(holder, key, record, signal));
        return { type: 'record-put', request, nodeCount: kept.filter(Boolean).length };
      });
    },
    serverShare() {
      const neighbours = transport.links.neighbours();
      return (
        (1 + neighbours.filter(({ isDhtClient }) => isDhtClient !== true).length) / (1 + neighbours.length)
      );
    },
    getRecords: (request, key) => run(request, (signal) => collect(request, key, signal)),
    stop() {
      cancelJoin?.();
      stopped.abort(new Error('stopped'));
    },
    counts: () => counts,
  };
}

interface LookupRequest {
  readonly key: Uint8Array;
  readonly count: number;
  readonly askedCount?: number | undefined;
}

interface Lookup {
  readonly hops: readonly LookupHop[];
  readonly closest: readonly { readonly node: NodeId; readonly distance: number }[];
  readonly messageCount: number;
}

function checkRecord(key: Uint8Array, record: Uint8Array): void {
  if (record.length > recordBytesMax) {
    throw new AmpError(
      'AMP-1310',
      `A record of ${record.length} bytes exceeds the limit of ${recordBytesMax} bytes.`,
      {
        limit: recordBytesMax,
      },
    );
  }
  if (key.length !== recordKeyBytes) {
    throw new RangeError(`a key has ${recordKeyBytes} bytes, not ${key.length}`);
  }
}

/** Queries the nodes concurrently and returns the successful replies. Failed nodes are left out. */
async function inParallel<T>(
  nodes: readonly NodeId[],
  ask: (node: NodeId) => Promise<T>,
): Promise<readonly T[]> {
  const answers: T[] = [];
  const left = [...nodes];
  const work = async () => {
    for (let node = left.shift(); node !== undefined; node = left.shift()) {
      const [answer] = await Promise.allSettled([ask(node)]);
      if (answer.status === 'fulfilled') answers.push(answer.value);
    }
  };
  await Promise.all(Array.from({ length: parallelMax }, work));
  return answers;
}

/** Converts a 32-byte distance to a fraction of the key space, using its first six bytes. */
function toShare(distance: Uint8Array): number {
  return distance.subarray(0, 6).reduce((sum, byte) => sum * 256 + byte, 0) / 2 ** 48;
}

function sha256(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(createHash('sha256').update(bytes).digest());
}
