/** The wall clocks of simulated machines, and what their neighbours have measured of them. */
import type { SimKernel } from '../clock/kernel.ts';

/** A real node notices a step of its clock within a second, and its neighbours then ask it for its time. */
const measuredAfterMs = 1_500;

export class MachineClocks {
  readonly #kernel: SimKernel;
  readonly #skewsMs: ArrayLike<number>;
  /** These two hold only the machines whose clock has been set. */
  readonly #setMs = new Map<number, number>();
  readonly #measuredMs = new Map<number, number>();

  /** @param skewsMs how far each clock is ahead at the start */
  constructor(kernel: SimKernel, skewsMs: ArrayLike<number> = []) {
    this.#kernel = kernel;
    this.#skewsMs = skewsMs;
  }

  /** How far a machine's clock is ahead of the true time. */
  aheadMs(index: number): number {
    return this.#setMs.get(index) ?? this.#skewsMs[index] ?? 0;
  }

  set(index: number, aheadMs: number, onMeasured: () => void): void {
    this.#setMs.set(index, aheadMs);
    this.#kernel.schedule(this.#kernel.nowMs() + measuredAfterMs, () => {
      this.#measuredMs.set(index, this.aheadMs(index));
      onMeasured();
    });
  }

  /** Takes the measurement at once, as the first exchange on a new connection does. */
  noteStart(index: number): void {
    if (this.#setMs.has(index)) this.#measuredMs.set(index, this.aheadMs(index));
  }

  /** How far the node `by` believes that the clock of `other` is ahead of its own. */
  measureMs(by: number, other: number): number {
    return Math.round((this.#measuredMs.get(other) ?? this.#skewsMs[other] ?? 0) - this.aheadMs(by));
  }
}
