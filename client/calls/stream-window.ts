/**
 * How many items of a stream may be unacknowledged. The window widens while the reader keeps up over a long line, to
 * about twice what the line holds. Any other reader keeps the window that it has asked for.
 * `python/ampmesh/calls/stream_window.py` does the same.
 */
import { callLimits } from '../../protocol/calls/index.ts';

/** Below this round trip, 16 items allow over 300 each second, and a pause of a process could pass for distance. */
const farMs = 50;
const itemsMax = 1_024;
/** Long items keep the usual window, so that a stream cannot fill the queue of its node. */
const charsMax = 1024 * 1024;

export class StreamWindow {
  readonly #usual: number;
  #wide = 0;
  #unacknowledged: { readonly atMs: number; readonly charCount: number }[] = [];
  #charCount = 0;
  /** The acknowledgements of the last half of a round trip. */
  #recent: { readonly atMs: number; readonly count: number }[] = [];
  /** The shortest time from an item to its acknowledgement. */
  #roundTripMs = Number.POSITIVE_INFINITY;

  constructor(usual: number) {
    this.#usual = usual;
  }

  get isFull(): boolean {
    const { length } = this.#unacknowledged;
    return length >= this.#usual && (length >= this.#wide || this.#charCount >= charsMax);
  }

  noteSent(charCount: number, atMs: number): void {
    this.#unacknowledged.push({ atMs, charCount });
    this.#charCount += charCount;
  }

  noteTaken(count: number, atMs: number): void {
    const taken = this.#unacknowledged.splice(0, count);
    for (const { charCount } of taken) this.#charCount -= charCount;
    this.#roundTripMs = Math.min(this.#roundTripMs, atMs - (taken.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY));
    this.#recent = [
      ...this.#recent.filter((sample) => atMs - sample.atMs < this.#roundTripMs / 2),
      { atMs, count },
    ];

    // One acknowledgement says nothing about the reader's speed.
    const recentCount = this.#recent.reduce((sum, sample) => sum + sample.count, -callLimits.window / 2);
    this.#wide = this.#roundTripMs < farMs ? 0 : Math.min(itemsMax, 4 * recentCount);
  }
}
