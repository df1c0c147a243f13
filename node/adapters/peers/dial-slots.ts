/** Bounds the dials that run at once. libp2p's own limit does not apply, because `race-addresses.ts` bypasses its queue. */
import type { Clock } from '../../../protocol/ports.ts';

/** The machines that one query asks at once, so that it never waits here. */
export const dialsAtOnceMax = 128;
/** A dial that nobody has answered by then gives up its slot and goes on, so that dead hosts do not starve live ones. */
const silentMs = 1_000;

export class DialSlots {
  readonly #clock: Clock;
  readonly #waiting: (() => void)[] = [];
  #takenCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts `dial` at once if a slot is free, and otherwise in the order of the calls. */
  async run<Value>(dial: () => Promise<Value>, isAnswered: () => boolean): Promise<Value> {
    if (this.#takenCount < dialsAtOnceMax) this.#takenCount++;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));

    let isHeld = true;
    const release = () => {
      if (isHeld) this.#handOver();
      isHeld = false;
    };
    const cancelTimer = this.#clock.setTimer(this.#clock.nowMs() + silentMs, () => {
      if (!isAnswered()) release();
    });
    try {
      return await dial();
    } finally {
      cancelTimer();
      release();
    }
  }

  #handOver(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#takenCount--;
    else next();
  }
}
