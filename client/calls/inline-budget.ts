/**
 * Decides which long payloads of one agent travel in messages. Messages share one queue to each node, so a burst of them
 * would hold up all other work on a slow line. The rest travel as values, which are paced but cost two more round trips.
 * `python/ampmesh/connection/inline_budget.py` does the same.
 */
import { callLimits } from '../../protocol/calls/index.ts';

/** One second of 2 Mbit/s. It is more than one message holds, so a single call keeps its one round trip. */
const underWayBytesMin = 256 * 1024;
/** A payload whose arrival nobody confirms is taken to cross a line of 1 Mbit/s. */
const assumedBytesPerMs = 125;
/** A line that has moved so much within this time can take as much again. */
const recentMs = 1_000;

export interface Passage {
  /** Whether the payload should travel as a value, although a message could hold it. */
  readonly isPaced: boolean;
  /** Call it when the receiver is known to have the payload. */
  noteArrival(): void;
}

interface UnderWay {
  readonly bytes: number;
  readonly untilMs: number;
}

export class InlineBudget {
  readonly #underWay = new Set<UnderWay>();
  #underWayBytes = 0;
  #moved = { bytes: 0, atMs: 0 };

  admit(bytes: number): Passage {
    const sentAtMs = performance.now();
    for (const way of this.#underWay) if (way.untilMs <= sentAtMs) this.#release(way);

    const fitsMessage = bytes <= callLimits.inlineBytesMax;
    const totalBytes = this.#underWayBytes + bytes;
    const isPaced = fitsMessage && totalBytes > Math.max(underWayBytesMin, this.#readMovedBytes(sentAtMs));
    const own = { bytes, untilMs: sentAtMs + totalBytes / assumedBytesPerMs };
    if (fitsMessage && !isPaced) {
      this.#underWay.add(own);
      this.#underWayBytes = totalBytes;
    }

    return {
      isPaced,
      noteArrival: () => {
        const atMs = performance.now();
        this.#release(own);
        if (atMs - sentAtMs <= recentMs) this.#moved = { bytes: this.#readMovedBytes(atMs) + bytes, atMs };
      },
    };
  }

  #release(way: UnderWay): void {
    if (this.#underWay.delete(way)) this.#underWayBytes -= way.bytes;
  }

  #readMovedBytes(atMs: number): number {
    return this.#moved.bytes * Math.exp((this.#moved.atMs - atMs) / recentMs);
  }
}
