/**
 * How many items of a stream may be unacknowledged. The window widens while the reader keeps up over a long line, to
 * about twice what the line holds, and while the reader takes whole windows without a pause. Any other reader keeps the
 * window that it has asked for.
 * `python/ampmesh/calls/stream_window.py` does the same.
 */
import { callLimits } from '../../protocol/calls/index.ts';

/** Below this round trip, 16 items allow over 300 each second, and a pause of a process could pass for distance. */
const farMs = 50;
const itemsMax = 1_024;
/** Long items keep the usual window, so that a stream cannot fill the queue of its node. */
const charsMax = 1024 * 1024;
/** A reader acknowledges at least this many items at once. */
const itemsPerAck = callLimits.window / 2;
/** A reader that needs longer for the usual window waits for something, or has work of its own. */
const quickMs = 10;

/** The reader's end: decides when to acknowledge. A quick reader does so once for all items that have arrived. */
export class StreamAcks {
  #count = 0;
  #sinceMs: number | undefined;

  /** Notes when an item was first offered. Call this before the reader gets an item. */
  noteOffered(atMs: number): void {
    this.#sinceMs ??= atMs;
  }

  /** Returns whether to acknowledge now. `waitingCount` further items have arrived. */
  noteTaken(waitingCount: number, atMs: number): boolean {
    this.#count += 1;
    const isQuick = atMs - (this.#sinceMs ?? atMs) < quickMs;
    if (this.#count < itemsPerAck || (isQuick && waitingCount > 0)) return false;

    this.#count = 0;
    this.#sinceMs = undefined;
    return true;
  }
}

export class StreamWindow {
  readonly #usual: number;
  readonly #followsReader: boolean;
  #wide = 0;
  #unacknowledged: { readonly atMs: number; readonly charCount: number }[] = [];
  #charCount = 0;
  /** The acknowledgements of the last half of a round trip. */
  #recent: { readonly atMs: number; readonly count: number }[] = [];
  /** The shortest time from an item to its acknowledgement. */
  #roundTripMs = Number.POSITIVE_INFINITY;

  /** @param followsReader the reader acknowledges like {@link StreamAcks} */
  constructor(usual: number, followsReader: boolean) {
    this.#followsReader = followsReader;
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

    // The items of one acknowledgement are subtracted, because a single one does not show the reader's speed.
    const recentCount = this.#recent.reduce((sum, sample) => sum + sample.count, -itemsPerAck);
    const forLine = this.#roundTripMs < farMs ? 0 : 4 * recentCount;
    const forReader = this.#followsReader && count >= this.#usual ? 4 * count : 0;
    this.#wide = Math.min(itemsMax, Math.max(forLine, forReader));
  }
}
