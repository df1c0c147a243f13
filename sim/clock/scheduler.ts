/**
 * The event queue of every simulation: a timing wheel over integer ticks, with chunked buckets in one typed array.
 * Events run in order of tick, then of scheduling, on any machine and under any load.
 *
 * Scheduling and running an event need no allocation or comparison, which allows a million peers.
 * @see Varghese and Lauck 1987, "Hashed and Hierarchical Timing Wheels", scheme 6, with an added overflow heap.
 */
import { MinHeap } from '../../protocol/queue/min-heap.ts';

/** Handles a due event. The meaning of the two integers is defined by the code that scheduled it. */
export type EventHandler = (a: number, b: number) => void;

export interface EventSchedulerInit {
  /** First tick. Default 0. */
  readonly startTick?: number;
  /** Ticks that the wheel covers, a power of two; later events wait in a heap. Default 16,384. */
  readonly wheelTicks?: number;
}

/** Seven events of two words and one link: 64 bytes, one cache line. */
const chunkWords = 16;
const linkOffset = 14;
/** The initial size is small because tests create thousands of tiny simulations. It grows as needed. */
const firstChunkCount = 64;
/** Positions are 32-bit word indices. */
const chunkCountMax = 2 ** 31 / chunkWords;

export class EventScheduler {
  /** The tick being run, a safe integer. */
  nowTick = 0;
  /** The number of events processed so far. */
  eventCount = 0;
  /** The number of pending events, including those in the heap. */
  pendingCount = 0;

  readonly #wheelTicks: number;
  readonly #mask: number;
  /** Word index of each occupied bucket's first unread event, followed by that of its next free place. */
  readonly #ends: Int32Array;
  /** One bit per bucket. It is small enough for the CPU cache, and lets the clock skip 32 empty ticks at once. */
  readonly #occupied: Int32Array;
  #words = new Int32Array(firstChunkCount * chunkWords);
  #freeChunk = -1;
  #chunkCount = 0;
  /** Events beyond the wheel: their ticks, and for each tick the pairs `a, b` in the order of scheduling. */
  readonly #farTicks = new MinHeap<number>();
  readonly #far = new Map<number, number[]>();
  #farCount = 0;
  #stopped = false;

  constructor(init: EventSchedulerInit = {}) {
    this.nowTick = init.startTick ?? 0;
    this.#wheelTicks = init.wheelTicks ?? 16_384;
    if (this.#wheelTicks < 2 || (this.#wheelTicks & (this.#wheelTicks - 1)) !== 0) {
      throw new RangeError(`wheelTicks must be a power of two, not ${this.#wheelTicks}`);
    }
    this.#mask = this.#wheelTicks - 1;
    this.#ends = new Int32Array(2 * this.#wheelTicks);
    this.#occupied = new Int32Array(Math.ceil(this.#wheelTicks / 32));
  }

  /**
   * Schedules the event (`a`, `b`), two 32-bit integers, for the tick `atTick`.
   * @throws RangeError when that tick is in the past.
   */
  schedule(atTick: number, a: number, b: number): void {
    const delay = atTick - this.nowTick;
    const isAhead = delay >= 0;
    if (!isAhead) throw new RangeError(`tick ${atTick} has passed; the current tick is ${this.nowTick}`);
    this.pendingCount++;
    if (delay < this.#wheelTicks) this.#append(atTick & this.#mask, a, b);
    else this.#postpone(atTick, a, b);
  }

  #postpone(atTick: number, a: number, b: number): void {
    this.#farCount++;
    const pairs = this.#far.get(atTick);
    if (pairs !== undefined) return void pairs.push(a, b);
    this.#far.set(atTick, [a, b]);
    this.#farTicks.push(atTick, atTick);
  }

  /**
   * Passes every event up to and including `untilTick` to `handle`, then advances the clock to `untilTick`. {@link
   * stop} ends it early, at the current tick. Returns the number of events handled.
   */
  run(untilTick: number, handle: EventHandler): number {
    const before = this.eventCount;
    this.#stopped = false;
    while (this.nowTick <= untilTick) {
      this.#drain(this.nowTick & this.#mask, handle);
      if (this.#stopped || this.nowTick === untilTick) break;
      this.#advance(untilTick);
    }
    return this.eventCount - before;
  }

  /** Makes {@link run} return after the current event. */
  stop(): void {
    this.#stopped = true;
  }

  /** Approximate bytes held by the queue. */
  get bytes(): number {
    return this.#words.byteLength + this.#ends.byteLength + this.#farCount * 16;
  }

  #drain(bucket: number, handle: EventHandler): void {
    if (!this.#isOccupied(bucket)) return;
    let position = this.#ends[2 * bucket]!;
    while (position !== this.#ends[2 * bucket + 1]!) {
      if ((position & (chunkWords - 1)) === linkOffset) {
        const next = this.#words[position]!;
        this.#release(position - linkOffset);
        position = next;
      }
      const a = this.#words[position]!;
      const b = this.#words[position + 1]!;
      position += 2;
      this.eventCount++;
      this.pendingCount--;
      handle(a, b);
      if (this.#stopped) {
        this.#ends[2 * bucket] = position;
        return;
      }
    }
    this.#release((position - 1) & ~(chunkWords - 1));
    this.#occupied[bucket >> 5]! &= ~(1 << bucket);
  }

  #isOccupied(bucket: number): boolean {
    return (this.#occupied[bucket >> 5]! & (1 << bucket)) !== 0;
  }

  /** The first tick after the current one whose bucket is occupied, or `untilTick` if that is earlier. */
  #findNext(untilTick: number): number {
    for (let tick = this.nowTick + 1; tick < untilTick;) {
      const bucket = tick & this.#mask;
      const bits = this.#occupied[bucket >> 5]! >> bucket;
      if (bits !== 0) return Math.min(untilTick, tick + 31 - Math.clz32(bits & ~((bits - 1) | 0)));
      tick += Math.min(32, this.#wheelTicks) - (bucket & 31);
    }
    return Math.max(untilTick, this.nowTick + 1);
  }

  /** Advances to the next tick with events, and moves heap events that are now in range into the wheel. */
  #advance(untilTick: number): void {
    const inWheel = this.pendingCount - this.#farCount;
    if (inWheel > 0) this.nowTick = this.#findNext(untilTick);
    else this.nowTick = Math.min(untilTick, Math.max(this.nowTick + 1, this.#farTicks.leastRank));
    if (this.#farCount === 0) return;
    const horizon = this.nowTick + this.#wheelTicks;
    while (this.#farTicks.leastRank < horizon) {
      const tick = this.#farTicks.pop()!;
      const pairs = this.#far.get(tick)!;
      this.#far.delete(tick);
      this.#farCount -= pairs.length / 2;
      for (let i = 0; i < pairs.length; i += 2) this.#append(tick & this.#mask, pairs[i]!, pairs[i + 1]!);
    }
  }

  #append(bucket: number, a: number, b: number): void {
    let position: number;
    if (this.#isOccupied(bucket)) {
      position = this.#ends[2 * bucket + 1]!;
      if ((position & (chunkWords - 1)) === linkOffset) {
        const next = this.#allocate();
        this.#words[position] = next;
        position = next;
      }
    } else {
      position = this.#allocate();
      this.#ends[2 * bucket] = position;
      this.#occupied[bucket >> 5]! |= 1 << bucket;
    }
    const words = this.#words;
    words[position] = a;
    words[position + 1] = b;
    this.#ends[2 * bucket + 1] = position + 2;
  }

  #allocate(): number {
    const free = this.#freeChunk;
    if (free !== -1) {
      this.#freeChunk = this.#words[free]!;
      return free;
    }
    const position = this.#chunkCount * chunkWords;
    if (position === this.#words.length) this.#grow();
    this.#chunkCount++;
    return position;
  }

  #grow(): void {
    if (this.#chunkCount * 2 > chunkCountMax) throw new RangeError('the event queue is full');
    const words = new Int32Array(this.#words.length * 2);
    words.set(this.#words);
    this.#words = words;
  }

  #release(chunk: number): void {
    this.#words[chunk] = this.#freeChunk;
    this.#freeChunk = chunk;
  }
}
