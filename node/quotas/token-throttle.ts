/**
 * Throttles an issued token that keeps exceeding quotas to 1/200 of the node's time, temporarily. Its requests from all
 * connections wait in one queue, and none is lost. Rejection alone would not protect other clients, because the node
 * has one thread and parsing a request costs about as much as serving it.
 */
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { TokenBucket } from '../adapters/token-bucket.ts';
import { type Access, hasRight } from '../permissions/index.ts';

/** Rejections tolerated before throttling. Heuristic: a program that handles its errors stops long before. */
const tolerance = { burst: 30, perSecond: 3 / 60 };
/** Throttling periods for the first and for repeated offences. A day without an offence resets the sequence. */
const termsMs = [60_000, 5 * 60_000, 30 * 60_000];
const forgivenMs = 24 * 3_600_000;
/** Ratio of pause to work. At this ratio, fewer than 1% of other clients' messages wait for the throttled token. */
const pausePerWork = 200;
const pauseMsMax = 2_000;

interface Lane {
  readonly tolerance: TokenBucket;
  termCount: number;
  untilMs: number;
  /** Resolves when the next queued request may run. */
  last: Promise<void>;
}

export class TokenThrottle {
  readonly #nowMs: () => number;
  /** By the token's hash. */
  readonly #lanes = new Map<string | undefined, Lane>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Counts a rejection. If it starts throttling, returns the throttling period in ms. */
  strike(access: Access): number | undefined {
    if (access.hash === undefined || hasRight(access, 'operate')) return undefined;
    const nowMs = this.#nowMs();
    const lane = this.#lanes.get(access.hash) ?? {
      tolerance: new TokenBucket(tolerance, nowMs),
      termCount: 0,
      untilMs: 0,
      last: Promise.resolve(),
    };
    this.#lanes.set(access.hash, lane);
    const isSlowed = nowMs < lane.untilMs;
    // The throttling period restarts with each rejection.
    if (isSlowed) lane.untilMs = nowMs + termsMs[lane.termCount - 1]!;
    if (lane.tolerance.take(1, nowMs) || isSlowed) return undefined;
    lane.termCount = nowMs - lane.untilMs > forgivenMs ? 1 : Math.min(lane.termCount + 1, termsMs.length);
    const termMs = termsMs[lane.termCount - 1]!;
    lane.untilMs = nowMs + termMs;
    return termMs;
  }

  /** Returns a promise to await before serving one request of the token, or `undefined` if it is not throttled. */
  turnOf({ hash }: Access): Promise<void> | undefined {
    const lane = this.#lanes.get(hash);
    if (lane === undefined || this.#nowMs() >= lane.untilMs) return undefined;
    const turn = lane.last;
    lane.last = turn.then(async () => {
      const startedAtMs = performance.now();
      // Measure both the work, which runs immediately, and its commit one event-loop turn later.
      await nextTurn();
      await nextTurn();
      const pauseMs = Math.min(pauseMsMax, (performance.now() - startedAtMs) * pausePerWork);
      if (this.#nowMs() < lane.untilMs) await pause(pauseMs, undefined, { ref: false });
    });
    return turn;
  }
}
