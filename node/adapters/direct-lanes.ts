/**
 * Direct messages between nodes. Each peer and direction has one long-lived stream of length-prefixed frames (a lane),
 * with a byte-bounded send queue, dialing on demand and exponential backoff.
 */
import type { Stream } from '@libp2p/interface';
import type { NodeId } from '../../protocol/brand.ts';
import type { Clock, Rng } from '../../protocol/ports.ts';
import { planRetryMs } from './dial-plan.ts';
import { encodeFrames, FrameReader } from './frame-reader.ts';
import { TokenBucket } from './token-bucket.ts';

/** Maximum size of a direct message, which is a batch of envelopes and records. Files use the blob protocol. */
export const directBytesMax = 1024 * 1024;
/** Send queue limit per peer: eight maximum-size messages. Beyond it a send fails immediately. */
const laneQueueBytesMax = 8 * 1024 * 1024;
/** Total limit of all send queues. */
const queueBytesMax = 64 * 1024 * 1024;
/** Small frames are coalesced up to this size, because each write is encrypted and framed separately. */
const writeBytesWanted = 64 * 1024;
/** An idle stream is closed after this long. Reopening it costs one round trip. */
const idleMs = 120_000;
/** A frame must arrive completely within this time of its first byte. That allows 1 MiB at 28 kbit/s. */
const frameMs = 300_000;
const persistentFailureCount = 3;
const sweepMs = 10_000;
/** Total buffer limit for incomplete frames from all peers. The stream that exceeds it is closed. */
const incompleteBytesMax = 32 * 1024 * 1024;
/** Inbound rate limit per peer, in bytes. Above it the stream is paused, which applies backpressure to the sender. */
const inboundRate = { perSecond: 32 * 1024 * 1024, burst: 64 * 1024 * 1024 };
/** Minimum size charged per message, which limits a peer to 16,000 small messages per second. */
const messageCostBytes = 2 * 1024;

export interface DirectLanesComponents {
  readonly clock: Clock;
  readonly rng: Rng;
  /** Open a stream to a node, dialing when needed. Rejects when that fails or `signal` aborts. */
  readonly openStream: (to: NodeId, signal: AbortSignal) => Promise<Stream>;
  readonly onDirect: (from: NodeId, bytes: Uint8Array) => void;
  readonly onSendFailed: (to: NodeId, reason: string) => void;
}

export interface DirectLanesInit {
  readonly dialTimeoutMs: number;
}

export interface DirectLanesCounts {
  sent: number;
  received: number;
  failed: number;
  /** Inbound streams closed for protocol violations. */
  violations: number;
  /** Number of times a peer's stream was paused by the rate limit. */
  paused: number;
}

export interface DirectLanes {
  send(to: NodeId, bytes: Uint8Array): void;
  /** Read frames from a stream that `from` has opened. */
  accept(from: NodeId, stream: Stream): void;
  /** Resets the backoff for a node that has just connected. */
  wake(node: NodeId): void;
  /** Whether several consecutive attempts to open a stream have failed since the node connected. */
  isFailing(node: NodeId): boolean;
  /** Returns the nodes that have queued outbound messages. */
  waitedFor(): readonly NodeId[];
  stop(): void;
  readonly counts: Readonly<DirectLanesCounts>;
}

interface Lane {
  readonly to: NodeId;
  queue: Uint8Array[];
  queuedBytes: number;
  stream: Stream | undefined;
  opening: AbortController | undefined;
  cancelTimeout?: () => void;
  failureCount: number;
  retryAtMs: number;
  usedAtMs: number;
}

interface Inbound {
  readonly from: NodeId;
  readonly stream: Stream;
  readonly reader: FrameReader;
  /** When the first byte of the current incomplete frame arrived. */
  incompleteSinceMs: number | undefined;
  cancelPause: (() => void) | undefined;
}

export function createDirectLanes(components: DirectLanesComponents, init: DirectLanesInit): DirectLanes {
  const { clock, rng, openStream, onDirect, onSendFailed } = components;
  const lanes = new Map<NodeId, Lane>();
  const inbounds = new Set<Inbound>();
  const buckets = new Map<NodeId, TokenBucket>();
  const counts: DirectLanesCounts = { sent: 0, received: 0, failed: 0, violations: 0, paused: 0 };
  let queuedBytes = 0;
  let incompleteBytes = 0;
  let cancelSweep: (() => void) | undefined;
  let isStopped = false;

  function send(to: NodeId, bytes: Uint8Array): void {
    const lane = laneTo(to);
    const refusal = refuseSend(lane, bytes.length);
    if (refusal !== undefined) {
      fail(to, refusal);
      return;
    }
    lane.queue.push(bytes);
    lane.queuedBytes += bytes.length;
    queuedBytes += bytes.length;
    if (lane.stream?.writeStatus === 'writable') pump(lane);
    else if (lane.opening === undefined) {
      // Messages queued on a closing stream are sent on the next one.
      lane.stream = undefined;
      void open(lane);
    }
  }

  function refuseSend(lane: Lane, length: number): string | undefined {
    const isWaiting = lane.stream === undefined && lane.opening === undefined;
    if (isStopped) return 'stopped';
    if (isWaiting && lane.retryAtMs > clock.nowMs()) return 'backing-off';
    const isFull = lane.queuedBytes + length > laneQueueBytesMax || queuedBytes + length > queueBytesMax;
    return isFull ? 'queue-full' : undefined;
  }

  function laneTo(to: NodeId): Lane {
    let lane = lanes.get(to);
    if (lane === undefined) {
      const usedAtMs = clock.nowMs();
      lane = {
        to,
        queue: [],
        queuedBytes: 0,
        stream: undefined,
        opening: undefined,
        failureCount: 0,
        retryAtMs: 0,
        usedAtMs,
      };
      lanes.set(to, lane);
      watch();
    }
    return lane;
  }

  /** Reports a failure asynchronously, because the caller is still in the middle of performing its effects. */
  function fail(to: NodeId, reason: string): void {
    counts.failed++;
    clock.defer(() => onSendFailed(to, reason));
  }

  async function open(lane: Lane): Promise<void> {
    const controller = new AbortController();
    lane.opening = controller;
    limitOpening(lane);
    try {
      const stream = await openStream(lane.to, controller.signal);
      if (isStopped || controller.signal.aborted) stream.abort(new Error('stopped'));
      else {
        attach(lane, stream);
        lane.failureCount = 0;
      }
    } catch {
      // The cause lies with the OS or the peer. The sender only needs to know that the message was not sent.
      backOff(lane);
      failQueue(lane, 'unreachable');
    } finally {
      lane.cancelTimeout?.();
      lane.opening = undefined;
    }
    if (lane.stream !== undefined) pump(lane);
  }

  function limitOpening(lane: Lane): void {
    lane.cancelTimeout?.();
    lane.cancelTimeout = clock.setTimer(clock.nowMs() + init.dialTimeoutMs, () =>
      lane.opening?.abort(new Error('dial-timeout')),
    );
  }

  function attach(lane: Lane, stream: Stream): void {
    // The stream may have ended before the listeners were added, and it emits that event only once.
    if (stream.writeStatus !== 'writable' || stream.readableEnded) {
      stream.abort(new Error('closed at once'));
      throw new Error('closed at once');
    }
    lane.stream = stream;
    stream.addEventListener('drain', () => {
      if (lane.stream === stream) pump(lane);
    });
    stream.addEventListener('end', () => closeQuietly(stream));
    stream.addEventListener('close', () => {
      if (lane.stream !== stream) return;
      lane.stream = undefined;
      failQueue(lane, 'connection-lost');
    });
  }

  function backOff(lane: Lane): void {
    lane.failureCount++;
    lane.retryAtMs = clock.nowMs() + planRetryMs(lane.failureCount, rng.uint32() / 2 ** 32);
  }

  function failQueue(lane: Lane, reason: string): void {
    const { queue } = lane;
    queuedBytes -= lane.queuedBytes;
    lane.queue = [];
    lane.queuedBytes = 0;
    for (const _ of queue) fail(lane.to, reason);
  }

  function pump(lane: Lane): void {
    const { stream } = lane;
    if (stream === undefined) return;
    lane.usedAtMs = clock.nowMs();
    while (lane.queue.length > 0 && !stream.writableNeedsDrain && stream.writeStatus === 'writable') {
      const batch = takeBatch(lane.queue);
      const batchBytes = batch.reduce((sum, message) => sum + message.length, 0);
      lane.queue.splice(0, batch.length);
      lane.queuedBytes -= batchBytes;
      queuedBytes -= batchBytes;
      try {
        stream.send(encodeFrames(batch));
        counts.sent += batch.length;
      } catch {
        // The stream has just closed. Its `close` event fails the messages that are still queued.
        for (const _ of batch) fail(lane.to, 'connection-lost');
      }
    }
    if (lane.queue.length > 0 && stream.writeStatus !== 'writable') failQueue(lane, 'connection-lost');
  }

  function accept(from: NodeId, stream: Stream): void {
    const inbound: Inbound = {
      from,
      stream,
      reader: new FrameReader(directBytesMax),
      incompleteSinceMs: undefined,
      cancelPause: undefined,
    };
    if (isStopped) {
      stream.abort(new Error('stopped'));
      return;
    }
    inbounds.add(inbound);
    watch();
    stream.addEventListener('message', (event) => read(inbound, event.data.subarray()));
    stream.addEventListener('end', () => closeQuietly(stream));
    stream.addEventListener('close', () => forget(inbound));
    // Either event may have fired before the listeners were added.
    if (stream.status !== 'open' && stream.readBufferLength === 0) forget(inbound);
    else if (stream.readableEnded) closeQuietly(stream);
  }

  function read(inbound: Inbound, chunk: Uint8Array): void {
    const { reader, from } = inbound;
    if (!inbounds.has(inbound)) return;
    const before = reader.bufferedBytes;
    const frames = reader.push(chunk);
    incompleteBytes += reader.bufferedBytes - before;
    if (frames === undefined || incompleteBytes > incompleteBytesMax) {
      refuseStream(inbound, frames === undefined ? 'a frame is too long' : 'too many incomplete frames');
      return;
    }
    if (reader.bufferedBytes === 0) inbound.incompleteSinceMs = undefined;
    else if (frames.length > 0 || before === 0) inbound.incompleteSinceMs = clock.nowMs();
    slowDown(inbound, chunk.length + frames.length * messageCostBytes);
    counts.received += frames.length;
    for (const frame of frames) onDirect(from, frame);
  }

  function slowDown(inbound: Inbound, cost: number): void {
    const waitMs = bucketOf(inbound.from).takeInAdvance(cost, clock.nowMs());
    if (waitMs === 0 || inbound.cancelPause !== undefined || inbound.stream.readStatus !== 'readable') return;
    counts.paused++;
    inbound.stream.pause();
    inbound.cancelPause = clock.setTimer(clock.nowMs() + waitMs, () => {
      inbound.cancelPause = undefined;
      if (inbound.stream.readStatus === 'paused') inbound.stream.resume();
    });
  }

  function bucketOf(from: NodeId): TokenBucket {
    const bucket = buckets.get(from) ?? new TokenBucket(inboundRate, clock.nowMs());
    buckets.set(from, bucket);
    return bucket;
  }

  function refuseStream(inbound: Inbound, what: string): void {
    counts.violations++;
    forget(inbound);
    inbound.stream.abort(new Error(what));
  }

  function forget(inbound: Inbound): void {
    if (!inbounds.delete(inbound)) return;
    inbound.cancelPause?.();
    incompleteBytes -= inbound.reader.bufferedBytes;
    const isLast = ![...inbounds].some((other) => other.from === inbound.from);
    if (isLast) buckets.delete(inbound.from);
  }

  /** Schedules the single timer that handles all timeouts. No timer runs while there are no streams. */
  function watch(): void {
    const isEmpty = lanes.size === 0 && inbounds.size === 0;
    if (cancelSweep !== undefined || isStopped || isEmpty) return;
    cancelSweep = clock.setTimer(clock.nowMs() + sweepMs, () => {
      cancelSweep = undefined;
      sweep(clock.nowMs());
      watch();
    });
  }

  function sweep(nowMs: number): void {
    for (const [to, lane] of lanes) {
      const isBusy = lane.opening !== undefined || lane.queue.length > 0 || lane.retryAtMs > nowMs;
      if (isBusy || (lane.stream !== undefined && nowMs - lane.usedAtMs < idleMs)) continue;
      lanes.delete(to);
      if (lane.stream !== undefined) closeQuietly(lane.stream);
    }
    for (const inbound of inbounds) {
      if (inbound.incompleteSinceMs !== undefined && nowMs - inbound.incompleteSinceMs > frameMs) {
        refuseStream(inbound, 'a frame took too long');
      }
    }
  }

  return {
    send,
    accept,
    counts,
    isFailing: (node) => (lanes.get(node)?.failureCount ?? 0) >= persistentFailureCount,
    waitedFor: () => [...lanes.values()].filter(({ queue }) => queue.length > 0).map(({ to }) => to),
    wake(node) {
      const lane = lanes.get(node);
      if (lane === undefined) return;
      // The dial may have used most of the timeout, and messages are being resent right now, so restart it.
      if (lane.opening !== undefined) limitOpening(lane);
      lane.retryAtMs = 0;
      lane.failureCount = 0;
    },
    stop() {
      isStopped = true;
      cancelSweep?.();
      for (const inbound of [...inbounds]) {
        forget(inbound);
        inbound.stream.abort(new Error('stopped'));
      }
      for (const lane of lanes.values()) {
        lane.opening?.abort(new Error('stopped'));
        lane.stream?.abort(new Error('stopped'));
      }
      lanes.clear();
    },
  };
}

/** Returns as many messages from the front of the queue as fit in one write, and at least one. */
function takeBatch(queue: readonly Uint8Array[]): readonly Uint8Array[] {
  let count = 0;
  let length = 0;
  do length += queue[count++]!.length;
  while (count < queue.length && length + queue[count]!.length <= writeBytesWanted);
  return queue.slice(0, count);
}

function closeQuietly(stream: Stream): void {
  stream.close().catch((error: unknown) => stream.abort(error instanceof Error ? error : new Error('close')));
}
