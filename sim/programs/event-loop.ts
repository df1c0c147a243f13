/**
 * An event loop in virtual time. Each callback is one kernel event, and all promises that it settles run before the
 * next event.
 */
import type { FreshModule } from '../behaviour/index.ts';
import type { SimKernel } from '../clock/kernel.ts';
import { PromiseRunner } from './promise-runner.ts';

export class EventLoop extends PromiseRunner {
  readonly #kernel: SimKernel;

  constructor(module: FreshModule, kernel: SimKernel) {
    super(module);
    this.#kernel = kernel;
  }

  /** Runs `callback` after a virtual delay. Returns a cancel function. */
  after(delayMs: number, callback: () => void, program = this.current): () => void {
    return this.#kernel.schedule(this.#kernel.nowMs() + delayMs, () => this.run(program, callback));
  }

  /** A promise of what `compute` returns or throws. */
  settle<Value>(compute: () => Value): Promise<Value> {
    return new this.Promise((resolve) => resolve(compute()));
  }
}

/** What virtual timers, sockets and cryptography need of an event loop. */
export type Loop = Pick<EventLoop, 'current' | 'Promise' | 'adopt' | 'after' | 'settle'>;
