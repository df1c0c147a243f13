/**
 * Delay-based congestion control for the files that this node sends to one other node. The window is what the line
 * holds plus a short queue. Messages share the line and the TCP connection with files, so they wait only for that queue.
 * @see RFC 6817 (LEDBAT) for the delay target, and Cardwell et al. 2016 (BBR) for the estimates of rate and round trip
 */

/** How long the queue may delay a message: about half of LEDBAT's limit. With unequal targets, the lowest would starve. */
const targetMs = 45;
const firstBytes = 64 * 1024;
/** Added to every window, so that transfers which share a line converge to equal rates. */
const shareBytes = 8 * 1024;
/** Fills 500 Mbit/s at a round trip of 130 ms. It is also what a receiver may have to buffer for one transfer. */
export const windowBytesMax = 8 * 1024 * 1024;
/** On a fast, short line, a longer queue gains nothing and would wait in the receiver's memory. */
const queueBytesMax = 1024 * 1024;
/** Estimates cover the last one or two periods of at least this length. Heuristic: longer than a pause of a process. */
const periodMsMin = 100;
/** A queue of over three times the target that lasts this long is probably caused by other traffic, or by a new route. */
const foreignQueueMs = 5_000;

/** A chunk that was sent and is not acknowledged yet. */
export interface Flight {
  readonly bytes: number;
  readonly sentAtMs: number;
  readonly deliveredBefore: number;
}

interface Period {
  readonly sinceMs: number;
  bytesPerMsMax: number;
  roundTripMsMin: number;
}

const startPeriod = (sinceMs: number): Period => ({ sinceMs, bytesPerMsMax: 0, roundTripMsMin: Infinity });

export class SendWindow {
  /** How many bytes may be unacknowledged. */
  bytes = firstBytes;
  flyingBytes = 0;
  #deliveredBytes = 0;
  /** The round trip without a queue. */
  #baseMs = Infinity;
  #period = startPeriod(-Infinity);
  #periodBefore = this.#period;
  #queuedSinceMs: number | undefined;

  onSent(bytes: number, atMs: number): Flight {
    this.flyingBytes += bytes;
    return { bytes, sentAtMs: atMs, deliveredBefore: this.#deliveredBytes };
  }

  /** Releases a chunk whose transfer has ended without its acknowledgement. */
  onAbandoned({ bytes }: Flight): void {
    this.flyingBytes -= bytes;
  }

  onAcknowledged({ bytes, sentAtMs, deliveredBefore }: Flight, atMs: number): void {
    this.flyingBytes -= bytes;
    this.#deliveredBytes += bytes;
    const roundTripMs = Math.max(0.01, atMs - sentAtMs);
    this.#baseMs = Math.min(this.#baseMs, roundTripMs);
    if (atMs - this.#period.sinceMs > Math.max(periodMsMin, 2 * this.#baseMs)) {
      this.#periodBefore = this.#period;
      this.#period = startPeriod(atMs);
    }
    const now = this.#period;
    const before = this.#periodBefore;
    now.bytesPerMsMax = Math.max(now.bytesPerMsMax, (this.#deliveredBytes - deliveredBefore) / roundTripMs);
    now.roundTripMsMin = Math.min(now.roundTripMsMin, roundTripMs);

    const queueMs = this.roundTripMs - this.#baseMs;
    // Without a queue the line has room, and the window doubles in each round trip.
    const aheadMs = queueMs < targetMs / 2 ? Math.max(targetMs, this.#baseMs) : targetMs;
    const bytesPerMs = Math.max(now.bytesPerMsMax, before.bytesPerMsMax);
    const lineBytes = bytesPerMs * this.#baseMs;
    const aheadBytes = Math.min(bytesPerMs * aheadMs, Math.max(lineBytes, queueBytesMax));
    const fitting = Math.min(windowBytesMax, lineBytes + aheadBytes + shareBytes);
    // The rate of the first round trip is known only at its end.
    this.bytes = deliveredBefore === 0 ? Math.max(fitting, firstBytes) : fitting;
    this.#queuedSinceMs = queueMs > 3 * targetMs ? (this.#queuedSinceMs ?? atMs) : undefined;
  }

  /** The shortest recent round trip, or infinity before the first acknowledgement. */
  get roundTripMs(): number {
    return Math.min(this.#period.roundTripMsMin, this.#periodBefore.roundTripMsMin);
  }

  /** Whether the round trip must be measured again, because files would otherwise yield the line for good. */
  isStale(nowMs: number): boolean {
    return nowMs - (this.#queuedSinceMs ?? nowMs) > foreignQueueMs;
  }

  /** Forgets the round trip. Call it when this node's own files have left the queue. */
  remeasure(): void {
    this.#baseMs = Infinity;
    this.#queuedSinceMs = undefined;
  }
}
