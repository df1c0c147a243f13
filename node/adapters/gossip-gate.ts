/**
 * Admission control between gossipsub and the runtime: per-neighbour rate limits, a bound on messages awaiting
 * validation, and a validation deadline. Dropped messages are ignored, not rejected, since overload should not lower a
 * peer's score.
 */
import type { NodeId } from '../../protocol/brand.ts';
import { BoundedMap } from '../../protocol/collections/bounded.ts';
import type { Clock, GossipVerdict } from '../../protocol/ports.ts';
import { TokenBucket } from './token-bucket.ts';

/** After a stall, a neighbour's messages of this many seconds arrive at once. A longer stall closes the connection. */
const backlogSeconds = 20;
/** Message rate limit per neighbour. Heuristic: fifty times what fifty nodes on two cores publish in total. */
const neighbourRate = { perSecond: 500, burst: 1_000, savedMax: 500 * backlogSeconds };
/** Rate limit per neighbour including duplicates. Each message costs at most one signature check (0.1 ms). */
const arrivalRate = { perSecond: 1_000, burst: 2_000, savedMax: 1_000 * backlogSeconds };
const neighboursMax = 1_024;
const waitingCountMax = 1_024;
const waitingBytesMax = 16 * 1024 * 1024;
/** Validation normally takes under 100 ms. Gossipsub forgets an unvalidated message after five heartbeats (5 s). */
const verdictTimeoutMs = 2_000;

export interface GossipGateCounts {
  arrived: number;
  /** Messages dropped before their signature was checked. */
  overArrivalRate: number;
  admitted: number;
  overRate: number;
  overQueue: number;
  /** Validation results that missed the deadline. */
  late: number;
}

export interface GossipGate {
  /** Applies the neighbour's arrival rate limit, before the signature check. Returns false to drop the message. */
  arrive(neighbour: NodeId): boolean;
  /** Applies the neighbour's message rate limit and the queue limits. Returns false to drop the message. */
  admit(neighbour: NodeId, bytes: number): boolean;
  /**
   * Starts the validation deadline of an admitted message. Returns the callback for the result. `report` is called
   * once.
   */
  await(bytes: number, report: (verdict: GossipVerdict) => void): (verdict: GossipVerdict) => void;
  stop(): void;
  readonly counts: Readonly<GossipGateCounts>;
}

interface Waiting {
  readonly bytes: number;
  readonly dueAtMs: number;
  readonly report: (verdict: GossipVerdict) => void;
}

export function createGossipGate({ clock }: { readonly clock: Clock }): GossipGate {
  const neighbours = new BoundedMap<NodeId, { arrivals: TokenBucket; messages: TokenBucket }>(neighboursMax);
  /** Ordered by deadline, since all entries have the same timeout. */
  const waiting = new Set<Waiting>();
  const counts: GossipGateCounts = {
    arrived: 0,
    overArrivalRate: 0,
    admitted: 0,
    overRate: 0,
    overQueue: 0,
    late: 0,
  };
  let waitingBytes = 0;
  let cancelTimer: (() => void) | undefined;

  function bucketsOf(neighbour: NodeId): { arrivals: TokenBucket; messages: TokenBucket } {
    const known = neighbours.get(neighbour);
    if (known !== undefined) return known;
    const nowMs = clock.nowMs();
    const buckets = {
      arrivals: new TokenBucket(arrivalRate, nowMs),
      messages: new TokenBucket(neighbourRate, nowMs),
    };
    neighbours.set(neighbour, buckets);
    return buckets;
  }

  function settle(entry: Waiting, verdict: GossipVerdict): boolean {
    if (!waiting.delete(entry)) return false;
    waitingBytes -= entry.bytes;
    entry.report(verdict);
    return true;
  }

  function watch(): void {
    const [first] = waiting;
    if (first === undefined || cancelTimer !== undefined) return;
    cancelTimer = clock.setTimer(first.dueAtMs, () => {
      cancelTimer = undefined;
      for (const entry of waiting) {
        if (entry.dueAtMs > clock.nowMs()) break;
        counts.late++;
        settle(entry, 'ignore');
      }
      watch();
    });
  }

  return {
    counts,
    arrive(neighbour) {
      const isInRate = bucketsOf(neighbour).arrivals.take(1, clock.nowMs());
      if (isInRate) counts.arrived++;
      else counts.overArrivalRate++;
      return isInRate;
    },
    admit(neighbour, bytes) {
      const isInRate = bucketsOf(neighbour).messages.take(1, clock.nowMs());
      const hasCapacity = waiting.size < waitingCountMax && waitingBytes + bytes <= waitingBytesMax;
      if (!isInRate) counts.overRate++;
      else if (!hasCapacity) counts.overQueue++;
      else counts.admitted++;
      return isInRate && hasCapacity;
    },
    await(bytes, report) {
      const entry: Waiting = { bytes, dueAtMs: clock.nowMs() + verdictTimeoutMs, report };
      waiting.add(entry);
      waitingBytes += bytes;
      watch();
      return (verdict) => {
        settle(entry, verdict);
      };
    },
    stop() {
      cancelTimer?.();
      cancelTimer = undefined;
      waiting.clear();
      waitingBytes = 0;
    },
  };
}
