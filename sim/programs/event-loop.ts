/**
 * An event loop in virtual time. Each callback is one kernel event, and all promises that it settles run before the
 * next event.
 */
import type { FreshModule } from '../behaviour/index.ts';
import type { SimKernel } from '../clock/kernel.ts';
import type { MachineFaults } from '../machines/index.ts';
import { PromiseRunner } from './promise-runner.ts';

export class EventLoop extends PromiseRunner {
  readonly #kernel: SimKernel;
  readonly #machines: MachineFaults | undefined;

  constructor(module: FreshModule, kernel: SimKernel, machines?: MachineFaults) {
    super(module);
    this.#kernel = kernel;
    this.#machines = machines;
  }

  /** Runs `callback` after a virtual delay. Returns a cancel function. */
  after(delayMs: number, callback: () => void, program = this.current): () => void {
    const run = () => this.run(program, callback);
    return (
      this.#machines?.setAgentTimer(program, delayMs, run) ??
      this.#kernel.schedule(this.#kernel.nowMs() + delayMs, run)
    );
  }

  /** A promise of what `compute` returns or throws. */
  settle<Value>(compute: () => Value): Promise<Value> {
    return new this.Promise((resolve) => resolve(compute()));
  }
}

/** What virtual timers, sockets and cryptography need of an event loop. */
export type Loop = Pick<EventLoop, 'current' | 'Promise' | 'adopt' | 'after' | 'settle'>;
