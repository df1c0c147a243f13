/** Flow control for one skill: a concurrency limit, a bounded queue, and the refusal of work that would end too late. */
import { CallRefusal } from './errors.ts';

/** The permission to run. */
export interface Place {
  /** Gives the place to others while the handler waits, so that a call back to this agent cannot deadlock. */
  freeDuring<Value>(wait: () => Promise<Value>): Promise<Value>;
  leave(): void;
}

/** The weight of the latest duration in the moving averages. */
const latestWeight = 0.2;
/** The share of a call's time that waiting and working may take. The rest is for the reply and for a wrong estimate. */
const usableShare = { onArrival: 0.9, atItsTurn: 0.95 };

export class Limiter {
  readonly #concurrency: number;
  readonly #queueMax: number;
  #runningCount = 0;
  readonly #queue = new Set<() => void>();
  /** Handlers that have finished waiting. They go before the queue. */
  readonly #resuming: (() => void)[] = [];
  /** Moving averages: how long a call holds its place, and how long it takes. */
  #heldMs = 0;
  #tookMs = 0;

  constructor(concurrency: number, queueMax: number) {
    this.#concurrency = concurrency;
    this.#queueMax = queueMax;
  }

  get isFull(): boolean {
    return this.#runningCount >= this.#concurrency;
  }

  /** @throws CallRefusal if the queue is full or the work would miss its deadline, and the reason of `signal` */
  async enter(deadlineAt: number, signal: AbortSignal): Promise<Place> {
    signal.throwIfAborted();
    if (this.isFull) await this.#wait(deadlineAt, signal);
    else this.#runningCount += 1;
    return this.#occupy(signal);
  }

  #wait(deadlineAt: number, signal: AbortSignal): Promise<void> {
    if (this.#queue.size >= this.#queueMax) throw new CallRefusal('overloaded', 'its queue is full');
    const arrivedAt = Date.now();
    const findLateness = (waitMs: number, share: number) =>
      waitMs + this.#tookMs > share * (deadlineAt - arrivedAt)
        ? new CallRefusal(
            'overloaded',
            `it would need about ${Math.round(waitMs + this.#tookMs)} ms, which is too late`,
          )
        : undefined;
    const refusal = findLateness(
      ((this.#queue.size + 1) * this.#heldMs) / this.#concurrency,
      usableShare.onArrival,
    );
    if (refusal !== undefined) throw refusal;
    return new Promise((resolve, reject) => {
      const abort = () => this.#queue.delete(begin) && reject(signal.reason);
      const begin = () => {
        signal.removeEventListener('abort', abort);
        const late = findLateness(Date.now() - arrivedAt, usableShare.atItsTurn);
        if (late !== undefined) return reject(late);
        this.#runningCount += 1;
        resolve();
      };
      signal.addEventListener('abort', abort);
      this.#queue.add(begin);
    });
  }

  #occupy(signal: AbortSignal): Place {
    const startedAt = Date.now();
    let heldSince: number | undefined = startedAt;
    let [heldMs, waitCount, hasLeft] = [0, 0, false];
    const release = (): void => {
      if (heldSince === undefined) return;
      heldMs += Date.now() - heldSince;
      heldSince = undefined;
      this.#runningCount -= 1;
      this.#admit();
    };
    const resume = (resolve: () => void) => () => {
      if (!hasLeft && waitCount === 0 && heldSince === undefined) {
        this.#runningCount += 1;
        heldSince = Date.now();
      }
      resolve();
    };
    return {
      freeDuring: async (wait) => {
        waitCount += 1;
        release();
        try {
          return await wait();
        } finally {
          if (--waitCount === 0 && !hasLeft)
            await new Promise<void>((resolve) => {
              this.#resuming.push(resume(resolve));
              this.#admit();
            });
        }
      },
      leave: () => {
        hasLeft = true;
        const tookMs = Date.now() - startedAt;
        // Work that was cut short says only that it takes at least this long.
        if (!signal.aborted || tookMs > this.#tookMs) {
          const weight = this.#tookMs === 0 ? 1 : latestWeight;
          this.#tookMs += weight * (tookMs - this.#tookMs);
          this.#heldMs += weight * (heldMs + Date.now() - (heldSince ?? Date.now()) - this.#heldMs);
        }
        release();
      },
    };
  }

  #admit(): void {
    while (!this.isFull && this.#resuming.length > 0) this.#resuming.shift()!();
    for (const begin of this.#queue) {
      if (this.isFull) return;
      this.#queue.delete(begin);
      begin();
    }
  }
}
