/**
 * Buffers publications until their topic has a subscriber. Gossipsub would silently lose a publication on a topic that
 * was just joined. This bounded queue sends it later or reports a failure with a reason.
 */
import type { Clock } from '../../protocol/ports.ts';

/** Polling interval. Polling is needed because gossipsub has no event for an opened outbound stream. */
const retryMs = 50;
/** Shorter wait for the heartbeat topic: a newer heartbeat follows, and anti-entropy repairs its other messages. */
const beaconWaitMs = 3_000;
/** A node without neighbours always has a heartbeat waiting, and must not wake 20 times a second for it. */
const aloneRetryMs = 1_000;
const queuedCountMax = 1_024;
const queuedBytesMax = 8 * 1024 * 1024;

export interface PublishQueueComponents {
  readonly clock: Clock;
  /** Whether a subscriber of the topic is reachable now, given how long the publication has waited. */
  readonly isReady: (topic: string, waitedMs: number) => boolean;
  /** Publishes through gossipsub. Resolves to the number of recipients. */
  readonly publish: (topic: string, bytes: Uint8Array) => Promise<number>;
  readonly onGivenUp: (topic: string, reason: string) => void;
}

export interface PublishQueue {
  push(topic: string, bytes: Uint8Array): void;
  /** Sends the publications that are ready. Call it when a neighbour connects, subscribes or opens its stream. */
  flush(): void;
  stop(): void;
  readonly queuedCount: number;
}

interface Queued {
  readonly topic: string;
  readonly bytes: Uint8Array;
  readonly queuedAtMs: number;
}

export function createPublishQueue(
  components: PublishQueueComponents,
  { waitMs, beaconTopic }: { readonly waitMs: number; readonly beaconTopic?: string | undefined },
): PublishQueue {
  const { clock, isReady, publish, onGivenUp } = components;
  let queue: Queued[] = [];
  let queuedBytes = 0;
  let cancelTimer: (() => void) | undefined;
  let dueAtMs = 0;
  let neighbourAtMs = -Infinity;

  function push(topic: string, bytes: Uint8Array): void {
    const isFirst = !queue.some((queued) => queued.topic === topic);
    const isFull = queue.length >= queuedCountMax || queuedBytes + bytes.length > queuedBytesMax;
    if (isFirst && isReady(topic, 0)) handOver(topic, bytes);
    else if (isFull) onGivenUp(topic, 'queue-full');
    else {
      queue.push({ topic, bytes, queuedAtMs: clock.nowMs() });
      queuedBytes += bytes.length;
      watch();
    }
  }

  function handOver(topic: string, bytes: Uint8Array): void {
    publish(topic, bytes).then(
      (count) => {
        if (count === 0) onGivenUp(topic, 'no-peers');
      },
      (error: unknown) => onGivenUp(topic, error instanceof Error ? error.message : String(error)),
    );
  }

  function flush(): void {
    const kept: Queued[] = [];
    const nowMs = clock.nowMs();
    const waiting = queue;
    queue = [];
    for (const queued of waiting) {
      const waitedMs = nowMs - queued.queuedAtMs;
      if (isReady(queued.topic, waitedMs)) {
        handOver(queued.topic, queued.bytes);
      } else if (waitedMs >= (queued.topic === beaconTopic ? beaconWaitMs : waitMs)) {
        onGivenUp(queued.topic, 'no-peers');
      } else {
        kept.push(queued);
        continue;
      }
      queuedBytes -= queued.bytes.length;
    }
    queue = [...kept, ...queue];
  }

  function watch(): void {
    const nowMs = clock.nowMs();
    if (queue.length === 0 || (cancelTimer !== undefined && dueAtMs <= nowMs + retryMs)) return;
    const isAlone = nowMs - neighbourAtMs > beaconWaitMs && queue.every(({ topic }) => topic === beaconTopic);
    if (isAlone && cancelTimer !== undefined) return;
    cancelTimer?.();
    dueAtMs = nowMs + (isAlone ? aloneRetryMs : retryMs);
    cancelTimer = clock.setTimer(dueAtMs, () => {
      cancelTimer = undefined;
      flush();
      watch();
    });
  }

  return {
    push,
    flush() {
      neighbourAtMs = clock.nowMs();
      flush();
      watch();
    },
    stop() {
      cancelTimer?.();
      cancelTimer = undefined;
      for (const queued of queue) onGivenUp(queued.topic, 'stopped');
      queue = [];
      queuedBytes = 0;
    },
    get queuedCount() {
      return queue.length;
    },
  };
}
