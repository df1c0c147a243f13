/**
 * Decides which long payloads of one agent travel in messages. Messages share one queue to each node, so a burst of them
 * would hold up all other work on a slow line. The node, which knows its lines, gives the agent room and reports each
 * arrival. A payload waits for room, unless the node finds the line slow. Then it travels as a blob, which is paced but
 * costs two more round trips.
 * `python/ampmesh/connection/inline_budget.py` does the same.
 */
import { type Arrivals, callLimits } from '../../protocol/calls/index.ts';

/** Nothing waits behind a payload that is under way for longer, since its receiver may be lost. */
const stalledMs = 1_000;
/** Even on a quick line, no payload waits longer. */
const waitMsMax = 4_000;
/** A payload whose arrival the node does not report is taken to cross a line of 1 Mbit/s. */
const assumedBytesPerMs = 125;
/** How long a report holds. */
const roomMs = 1_000;

interface UnderWay {
  readonly bytes: number;
  readonly sentAtMs: number;
  readonly untilMs: number;
}

interface Waiting {
  readonly bytes: number;
  readonly untilMs: number;
  decide(isInline: boolean): void;
}

export class InlineBudget {
  readonly #underWay: UnderWay[] = [];
  #underWayBytes = 0;
  readonly #waiting: Waiting[] = [];
  #room = { bytes: 0, isSlow: false, untilMs: Number.NEGATIVE_INFINITY };
  #timer: ReturnType<typeof setTimeout> | undefined;

  /**
   * Resolves with whether the payload may travel in a message.
   * @param leftMs the time until its call's deadline, or 0 if the node reports no arrivals. It does not wait if that
   * could take half of it.
   */
  admit(bytes: number, leftMs: number): Promise<boolean> {
    const nowMs = performance.now();
    if (leftMs < 2 * waitMsMax) return Promise.resolve(this.#takeRoom(bytes, nowMs));

    const { promise, resolve } = Promise.withResolvers<boolean>();
    this.#waiting.push({ bytes, untilMs: nowMs + waitMsMax, decide: resolve });
    this.#review();
    return promise;
  }

  noteArrivals({ count, roomBytes, isSlow }: Arrivals): void {
    // The room that a slow line frees is left to the blobs of the payloads that have waited.
    for (const { decide } of isSlow ? this.#waiting.splice(0) : []) decide(false);

    this.#release(count);
    this.#room = { bytes: roomBytes, isSlow, untilMs: performance.now() + roomMs };
    this.#review();
  }

  #review(): void {
    const nowMs = performance.now();
    clearTimeout(this.#timer);

    while (this.#waiting.length > 0) {
      const { bytes, untilMs, decide } = this.#waiting[0]!;
      const hasRoom = this.#takeRoom(bytes, nowMs);
      const waitMs = Math.min(untilMs, this.#underWay[0]!.sentAtMs + stalledMs) - nowMs;
      const isSlow = this.#room.isSlow && nowMs < this.#room.untilMs;
      if (!hasRoom && !isSlow && waitMs > 0) {
        this.#timer = setTimeout(() => this.#review(), Math.ceil(waitMs));
        return;
      }

      this.#waiting.shift();
      decide(hasRoom);
    }
  }

  /** A payload on its own always has room. */
  #takeRoom(bytes: number, nowMs: number): boolean {
    while (this.#underWay.length > 0 && this.#underWay[0]!.untilMs <= nowMs) this.#release(1);

    const roomBytes = nowMs < this.#room.untilMs ? this.#room.bytes : callLimits.roomBytesMin;
    const totalBytes = this.#underWayBytes + bytes;
    if (this.#underWay.length > 0 && totalBytes > roomBytes) return false;

    this.#underWay.push({ bytes, sentAtMs: nowMs, untilMs: nowMs + totalBytes / assumedBytesPerMs });
    this.#underWayBytes = totalBytes;
    return true;
  }

  #release(count: number): void {
    for (const { bytes } of this.#underWay.splice(0, count)) this.#underWayBytes -= bytes;
  }
}
