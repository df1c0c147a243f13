/**
 * How many inputs of a batch may run at once. On local shared models, the window grows while more slots are free than the
 * batch's calls wait, and shrinks otherwise: a waiting dialogue only pushes others out of the prompt caches. On overload,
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
/** The window changes slowly near its goal. Otherwise dialogues would begin in waves, and all grow long together. */
const gains = { linear: 0.05, square: 0.06 };
/** With a smaller share of the running inputs at an LLM, they wait for something else. */
const thinkingShareMin = 0.25;
/** With more free slots than this share of the batch's calls, it has not filled its servers yet. */
const settledRoomMax = 0.1;
const factors = { most: 2, recovering: 1.03, shrinking: 0.9 };
const limitsOfModels: readonly BatchLimit[] = ['servers', 'outage', 'growth', 'rate'];

export class BatchWindow {
  limit: BatchLimit = 'option';
  /** More of the batch's calls wait at the servers than they have free slots. */
  isQueueing = false;
  readonly #init: BatchWindowInit;
  #size: number;
  #tickCount = 0;
  #isLooking = false;
  #shrunkAt = -Infinity;
  #limitedCount = 0;

  constructor(init: BatchWindowInit) {
    this.#init = init;
    this.#size = init.grows ? Math.max(init.concurrency, init.lastSize ?? 0) : init.concurrency;
  }

  get size(): number {
    return Math.floor(this.#size);
  }

  /** Whether so many running inputs wait for each other at the servers. */
  isCrowded(runningCount: number): boolean {
    return runningCount > sizeMin && limitsOfModels.includes(this.limit);
  }

  /** Shrinks the window, at most once per tick. Call this when a worker or a model had no room for an input. */
  shrink(runningCount: number): void {
    if (this.limit === 'option') this.limit = 'workers';
    if (this.#tickCount === this.#shrunkAt) return;

    this.#shrunkAt = this.#tickCount;
    this.#scale(factors.shrinking, Math.min(this.#size, runningCount));
  }

  /** Adapts the window to the load, every `ticksOfLook` ticks. Call this once a second. */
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
    const { running = 0, waiting = 0, free = 0, down = 0, limited = this.#limitedCount } = load ?? {};
    const isLimited = limited > this.#limitedCount;
    const mayGrow = grows && load?.isLocal === true;
    const isThinking = running + waiting >= thinkingShareMin * runningCount;
    const isOverloaded = this.#tickCount - this.#shrunkAt <= 2 * ticksOfLook;
    const room = (free - waiting) / Math.max(1, running + waiting);
    const isFilling = room > settledRoomMax && this.#size < batchLimits.concurrencyMax;
    const fullLimit = down > 0 ? 'outage' : 'servers';
    this.#limitedCount = limited;
    this.isQueueing = waiting > free;

    if (isLimited) this.limit = 'rate';
    else if (this.isQueueing) this.limit = fullLimit;
    else if (isOverloaded || (mayGrow && !isThinking)) this.limit = 'workers';
    else if (!mayGrow) this.limit = 'option';
    else this.limit = isFilling ? 'growth' : fullLimit;

    if (isOverloaded || (grows && load === undefined)) return;
    const factor = 1 + room * (gains.linear + gains.square * Math.abs(room));

    if (!mayGrow) {
      this.#size = Math.min(concurrency, this.#size * factors.recovering + 1);
    } else if (isLimited || factor < 1) {
      this.#scale(isLimited ? factors.shrinking : factor, runningCount);
    } else if (isThinking) {
      // The added input lets a small batch gain on a large one.
      const wanted = runningCount * Math.min(factors.most, factor) + 1;
      this.#size = Math.min(batchLimits.concurrencyMax, Math.max(this.#size, wanted));
    }
  }

  /** No running input is stopped, so the window does not fall far below their number. */
  #scale(factor: number, runningCount: number): void {
    this.#size = Math.max(Math.min(sizeMin, this.#init.concurrency), factor * runningCount);
  }
}
