/**
 * Tells a slow line from busy processors, by the spacing of confirmations. Both delay them. But a slow line spreads them
 * out, while after a stall they come in a bunch.
 * @see Keshav 1991, "A Control-Theoretic Approach to Flow Control" (packet pairs)
 */

/** A line is quick if it moves this much within `bunchMs`, which is 8 Mbit/s. */
const bunchChars = 64 * 1024;
const bunchMs = 64;
/** How long that counts. */
const quickMs = 2_000;
/** A line counts as slow once it has moved this much of one backlog without being quick. */
const evidenceChars = 128 * 1024;

export class LineSpeed {
  #latest = { chars: 0, atMs: Number.NEGATIVE_INFINITY };
  /** The first confirmation of the present bunch. */
  #first = this.#latest;
  #quickUntilMs = Number.NEGATIVE_INFINITY;
  #slowChars = 0;

  get isSlow(): boolean {
    return this.#slowChars >= evidenceChars;
  }

  /** The node has confirmed `chars` in all, which had been sent by `sentAtMs`. */
  noteConfirmed(chars: number, sentAtMs: number, atMs: number): void {
    const newChars = chars - this.#latest.chars;
    const isBacklog = sentAtMs <= this.#latest.atMs;
    this.#latest = { chars, atMs };
    if (atMs - this.#first.atMs > bunchMs) this.#first = this.#latest;

    const isQuickAlone = newChars >= bunchChars && atMs - sentAtMs <= (bunchMs * newChars) / bunchChars;
    if (isQuickAlone || chars - this.#first.chars >= bunchChars) this.#quickUntilMs = atMs + quickMs;

    if (!isBacklog) this.#slowChars = 0;
    this.#slowChars = atMs < this.#quickUntilMs ? 0 : this.#slowChars + newChars;
  }
}
