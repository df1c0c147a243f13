/**
 * Paces the calls to one model after its server has answered 429. The first refusal only pauses it. The next one shows
 * the rate, at which calls are then spaced. The space shrinks, slowly at first, as CUBIC's window grows (RFC 9438).
 * `pacer.test.ts` has the providers against which the constants were chosen.
 */

/** Without `retry-after`, the pause doubles from the first to the second while the server accepts nothing. */
const pauseMsMin = 250;
const pauseMsMax = 8_000;
/** After so many calls, or so long without a refusal, the space has halved. */
const halvingCalls = 450;
const halvingMs = 135_000;
/** After so many halving periods, the limit is forgotten. */
const forgottenAge = 5;
/** With fewer accepted calls between two refusals, the space was far too short. */
const steadyCalls = 6;
/** The factor by which each refusal widens the spacing between calls. */
const margin = 1.03;
/** One measurement widens the space at most by this factor. */
const growthMax = 1.5;
/** A longer time without demand says nothing about the rate. */
const idleMs = 2_000;
/** A timer that fires this late does not lower the rate. To make up for more would bunch the calls. */
const lateMs = 4;

/** The calls from the end of one pause to the end of the next. */
interface Round {
  readonly beganAt: number;
  acceptedCount: number;
  refusedAt?: number;
}

/** Reports that the server has refused a call, with the pause that it asks for. */
export type OnRefused = (now: number, statedMs: number | undefined) => void;

export class Pacer {
  /** When the next call may start. */
  nextAt = 0;
  /** When the latest pause ends. */
  pausedUntil = 0;
  #round: Round | undefined;
  /** When the server ended the latest round in which it accepted a call, if there has been demand ever since. */
  #measuredAt: number | undefined;
  #gapMs = 0;
  #strikeCount = 0;

  start(now: number): OnRefused {
    if (now - this.nextAt > idleMs) this.#measuredAt = undefined;
    if (this.#round?.refusedAt !== undefined) this.#learn(this.#round, this.#round.refusedAt);
    if (this.#round === undefined || this.#round.refusedAt !== undefined) {
      this.#round = { beganAt: now, acceptedCount: 0 };
    }

    const round = this.#round;
    const gapMs = this.#gapAt(round, now);
    this.nextAt = Math.max(this.nextAt, now - Math.min(gapMs / 2, lateMs)) + gapMs;
    round.acceptedCount += 1;

    return (at, statedMs) => {
      const backOffMs = Math.min(pauseMsMax, pauseMsMin * 2 ** this.#strikeCount);
      const pauseMs = statedMs ?? (round.refusedAt === undefined ? backOffMs : 0);
      round.acceptedCount -= 1;
      round.refusedAt ??= at;
      this.pausedUntil = Math.max(this.pausedUntil, at + Math.max(pauseMs, 1));
      this.nextAt = Math.max(this.nextAt, this.pausedUntil);
    };
  }

  #learn(ended: Round, refusedAt: number): void {
    if (ended.acceptedCount === 0) {
      this.#strikeCount += 1;
      return;
    }

    const gapMs = this.#gapAt(ended, refusedAt) * margin;
    const isSteady = gapMs > 0 && ended.acceptedCount >= steadyCalls;
    const shownMs = (refusedAt - (this.#measuredAt ?? refusedAt)) / ended.acceptedCount;
    const widestMs = gapMs === 0 ? shownMs : Math.min(shownMs, growthMax * gapMs);

    this.#gapMs = isSteady ? gapMs : Math.max(gapMs, widestMs);
    this.#measuredAt = refusedAt;
    this.#strikeCount = 0;
  }

  #gapAt({ beganAt, acceptedCount }: Round, now: number): number {
    const age = Math.max(acceptedCount / halvingCalls, (now - beganAt) / halvingMs);
    return age > forgottenAge ? 0 : this.#gapMs / (1 + age ** 3);
  }
}
