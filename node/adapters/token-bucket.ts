/** A token-bucket rate limiter: it refills at a steady rate, up to a burst size. */

export interface TokenBucketInit {
  readonly perSecond: number;
  readonly burst: number;
  /** How many unused tokens can accumulate. @default burst */
  readonly savedMax?: number;
}

export class TokenBucket {
  readonly #init: TokenBucketInit;
  #tokens: number;
  #filledAtMs: number;

  constructor(init: TokenBucketInit, nowMs: number) {
    this.#init = init;
    this.#tokens = init.burst;
    this.#filledAtMs = nowMs;
  }

  /** Takes `count` tokens if they are available, and returns whether it did. */
  take(count: number, nowMs: number): boolean {
    this.#fill(nowMs);
    if (this.#tokens < count) return false;
    this.#tokens -= count;
    return true;
  }

  /** Takes `count` tokens, going into debt if necessary. Returns the ms until the debt is repaid. */
  takeInAdvance(count: number, nowMs: number): number {
    this.#fill(nowMs);
    this.#tokens -= count;
    return this.#tokens >= 0 ? 0 : Math.ceil((-this.#tokens * 1_000) / this.#init.perSecond);
  }

  #fill(nowMs: number): void {
    const elapsedMs = Math.max(0, nowMs - this.#filledAtMs);
    this.#filledAtMs = nowMs;
    const { perSecond, burst, savedMax = burst } = this.#init;
    this.#tokens = Math.min(savedMax, this.#tokens + (elapsedMs * perSecond) / 1_000);
  }
}
