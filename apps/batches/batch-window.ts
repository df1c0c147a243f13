/**
 * How many inputs of a batch may run at once. On local shared models, the window grows while the batch's LLM calls get their
 * slots at once, and shrinks when they wait: a waiting dialogue only pushes others out of the prompt caches. On overload,
 * any window shrinks, and then returns to its chosen size.
 */
import type { RunLoad } from '../../protocol/models/run-load.ts';
import { type BatchLimit, batchLimits } from './stored-batch.ts';

export interface BatchWindowInit {
  readonly concurrency: number;
  /** Nobody has chosen `concurrency`, so it is only the smallest size. */
  readonly grows: boolean;
  /** The size that an earlier runner has found. */
  readonly lastSize: number | undefined;
  /** Resolves with `undefined` if the node does not answer. */
  readLoad(): Promise<RunLoad | undefined>;
}

/** So many inputs never count as a crowd. */
const sizeMin = 16;
const ticksOfLook = 2;
/** The share of LLM calls that may wait for a slot. */
const waitedShareMax = 0.2;
/** With a smaller share of the running inputs at an LLM, they wait for something else. */
const thinkingShareMin = 0.25;
const factors = { first: 1.3, later: 1.03, shrinking: 0.9 };

export class BatchWindow {
  limit: BatchLimit = 'option';
  readonly #init: BatchWindowInit;
  #size: number;
  #hasMetLimit = false;
  #tickCount = 0;
  #isLooking = false;
  #shrunkAt = -Infinity;
  #last: RunLoad | undefined;

  constructor(init: BatchWindowInit) {
    this.#init = init;
    this.#size = init.grows ? Math.max(init.concurrency, init.lastSize ?? 0) : init.concurrency;
  }

  get size(): number {
    return Math.floor(this.#size);
  }

  /** Whether so many running inputs wait for each other at the servers. */
  isCrowded(runningCount: number): boolean {
    return runningCount > sizeMin && (this.limit === 'servers' || this.limit === 'rate');
  }

  /** Call it when a worker or a model has had no room for an input. */
  shrink(runningCount: number): void {
    if (this.limit === 'option') this.limit = 'workers';
    if (this.#tickCount === this.#shrunkAt) return;

    this.#shrunkAt = this.#tickCount;
    this.#scale(factors.shrinking, runningCount);
  }

  /** Call it once a second. */
  tick(runningCount: number): void {
    this.#tickCount += 1;
    if (this.#isLooking || this.#tickCount % ticksOfLook !== 0) return;

    this.#isLooking = true;
    void this.#init.readLoad().then((load) => {
      this.#isLooking = false;
      this.#adapt(load, runningCount);
    });
  }

  #adapt(load: RunLoad | undefined, runningCount: number): void {
    const { concurrency, grows } = this.#init;
    const since = (field: 'granted' | 'waited' | 'limited') =>
      Math.max(0, (load?.[field] ?? 0) - (this.#last?.[field] ?? 0));
    const isLimited = since('limited') > 0;
    const isWaiting =
      since('waited') > waitedShareMax * since('granted') ||
      (since('granted') === 0 && (load?.waiting ?? 0) > 0);
    const isLocal = load !== undefined && load.slots > 0 && !load.isHosted;
    const isThinking = (load?.running ?? 0) + (load?.waiting ?? 0) >= thinkingShareMin * runningCount;
    const isOverloaded = this.#tickCount - this.#shrunkAt <= 2 * ticksOfLook;
    this.#last = load ?? this.#last;

    if (isLimited) this.limit = 'rate';
    else if (isWaiting) this.limit = 'servers';
    else if (isOverloaded || (grows && isLocal && !isThinking)) this.limit = 'workers';
    else this.limit = grows && isLocal ? 'servers' : 'option';

    if (isOverloaded) return;
    if (!grows || !isLocal) {
      if (load !== undefined || !grows) this.#size = Math.min(concurrency, this.#size * factors.later + 1);
    } else if (isWaiting || isLimited) {
      this.#scale(factors.shrinking, runningCount);
    } else if (isThinking && runningCount >= 0.9 * this.size) {
      const isFar = !this.#hasMetLimit || load.running < load.slots / 2;
      this.#size = Math.min(batchLimits.concurrencyMax, this.#size * factors[isFar ? 'first' : 'later']);
    }
  }

  /** No running input is stopped, so the window does not fall far below their number. */
  #scale(factor: number, runningCount: number): void {
    this.#hasMetLimit = true;
    this.#size = Math.max(
      Math.min(sizeMin, this.#init.concurrency),
      Math.min(this.#size, factor * runningCount),
    );
  }
}
