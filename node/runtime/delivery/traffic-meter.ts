/**
 * Detects heavy traffic in both directions. The node then batches receipts, because each receipt packet costs a
 * signature, a verification and a synced commit at both ends. Messages are never delayed, and neither are the receipts
 * of a node that only sends or only receives.
 */

/** How long receipts are batched. Heuristic: less than half of the first retry delay. */
export const receiptsGatherMs = 100;
const spanMs = 250;
/** Traffic is heavy when this many distinct milliseconds of one span had messages, in each direction. */
const heavyTrafficCount = 8;

export class TrafficMeter {
  #spanEndMs = 0;
  #heavyUntilMs = 0;
  #sentCount = 0;
  #arrivedCount = 0;
  readonly #lastAtMs = { sent: 0, arrived: 0 };

  count(way: 'sent' | 'arrived', atMs: number): void {
    if (atMs === this.#lastAtMs[way]) return;
    this.#lastAtMs[way] = atMs;
    if (atMs >= this.#spanEndMs) {
      this.#spanEndMs = atMs + spanMs;
      this.#sentCount = 0;
      this.#arrivedCount = 0;
    }
    if (way === 'sent') this.#sentCount += 1;
    else this.#arrivedCount += 1;
    if (Math.min(this.#sentCount, this.#arrivedCount) >= heavyTrafficCount) {
      this.#heavyUntilMs = atMs + spanMs;
    }
  }

  /** A job's messages come in bursts that are over before they could be counted. */
  expectBurst(atMs: number): void {
    this.#heavyUntilMs = atMs + spanMs;
  }

  isHeavy(atMs: number): boolean {
    return atMs < this.#heavyUntilMs;
  }
}
