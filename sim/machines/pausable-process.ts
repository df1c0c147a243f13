/** A simulated process that can be frozen or blocked. Its inputs and outputs wait in order until it runs again. */
import type { SimKernel } from '../clock/kernel.ts';

export class PausableProcess {
  readonly #kernel: SimKernel;
  #waiting: (() => void)[] = [];
  #blockedUntilMs = 0;
  isFrozen = false;
  isDead = false;

  constructor(kernel: SimKernel) {
    this.#kernel = kernel;
  }

  /** The rest of the blocking call that the process is in. */
  get blockedMs(): number {
    return Math.max(0, this.#blockedUntilMs - this.#kernel.nowMs());
  }

  get isPaused(): boolean {
    return this.isFrozen || this.#blockedUntilMs > 0;
  }

  run(action: () => void): void {
    if (this.isDead) return;
    if (this.isPaused) this.#waiting.push(action);
    else action();
  }

  block(durationMs: number): void {
    const untilMs = this.#kernel.nowMs() + this.blockedMs + durationMs;
    this.#blockedUntilMs = untilMs;
    this.#kernel.schedule(untilMs, () => {
      if (this.#blockedUntilMs !== untilMs) return;
      this.#blockedUntilMs = 0;
      this.#catchUp();
    });
  }

  /** Call it from an event of the kernel. */
  thaw(): void {
    this.isFrozen = false;
    this.#catchUp();
  }

  #catchUp(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const action of waiting) this.run(action);
  }
}
