/**
 * Tells when letters both leave and arrive in quick succession. Then receipts are gathered for a moment, since each
 * packet of them costs a signature, its check and a synced commit at both ends. Letters themselves never wait, and
 * neither do the receipts of a node that only sends or only receives.
 */

/** How long receipts are gathered. Judgement: under half of the earliest retry. */
export const receiptsGatherMs = 100;
const spanMs = 250;
/** Moments with letters, each way, within one span. */
const briskCount = 8;

export class MailPace {
  #spanEndMs = 0;
  #briskUntilMs = 0;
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
    if (Math.min(this.#sentCount, this.#arrivedCount) >= briskCount) this.#briskUntilMs = atMs + spanMs;
  }

  isBrisk(atMs: number): boolean {
    return atMs < this.#briskUntilMs;
  }
}
