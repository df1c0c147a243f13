/**
 * A further token that keeps running into quotas gets a two-hundredth of the node's time for a while. All that it asks, on
 * however many connections, waits in one line; nothing is lost. Refusing alone does not protect the others: a node has one
 * thread, and reading a request costs about as much as granting it.
 */
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { TokenBucket } from '../adapters/token-bucket.ts';
import { type Access, hasRight } from '../permissions/index.ts';

/** Judgement: a program that reads its errors stops long before. */
const tolerance = { burst: 30, perSecond: 3 / 60 };
/** The first time, and after each relapse. A day without one starts over. */
const termsMs = [60_000, 5 * 60_000, 30 * 60_000];
const forgivenMs = 24 * 3_600_000;
/** Then less than one in a hundred of the others' messages meets its work. */
const pausePerWork = 200;
const pauseMsMax = 2_000;

interface Lane {
  readonly tolerance: TokenBucket;
  termCount: number;
  untilMs: number;
  /** Resolves when the next in line may go. */
  last: Promise<void>;
}

export class SlowLanes {
  readonly #nowMs: () => number;
  /** By the token's hash. */
  readonly #lanes = new Map<string | undefined, Lane>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Count a refusal; when it is the one too many, the answer says for how many ms the token is slowed. */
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
    // A term counts from the last refusal.
    if (isSlowed) lane.untilMs = nowMs + termsMs[lane.termCount - 1]!;
    if (lane.tolerance.take(1, nowMs) || isSlowed) return undefined;
    lane.termCount = nowMs - lane.untilMs > forgivenMs ? 1 : Math.min(lane.termCount + 1, termsMs.length);
    const termMs = termsMs[lane.termCount - 1]!;
    lane.untilMs = nowMs + termMs;
    return termMs;
  }

  /** Wait for this before doing one thing for the token; `undefined` when it is not slowed. */
  turnOf({ hash }: Access): Promise<void> | undefined {
    const lane = this.#lanes.get(hash);
    if (lane === undefined || this.#nowMs() >= lane.untilMs) return undefined;
    const turn = lane.last;
    lane.last = turn.then(async () => {
      const startedAtMs = performance.now();
      // The work follows at once, and its commit one turn of the loop later.
      await nextTurn();
      await nextTurn();
      const pauseMs = Math.min(pauseMsMax, (performance.now() - startedAtMs) * pausePerWork);
      if (this.#nowMs() < lane.untilMs) await pause(pauseMs, undefined, { ref: false });
    });
    return turn;
  }
}
