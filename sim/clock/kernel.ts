/**
 * The core of a simulation: one shared {@link EventScheduler}, timers built on it, a digest of all events, and watchers
 * that are called after every event.
 */
import { RunDigest } from './digest.ts';
import { EventScheduler } from './scheduler.ts';
import { ticksPerMs } from './ticks.ts';

/** The default start of virtual time: 2026-01-01T00:00:00Z, so that timestamps are realistic. */
const simEpochMs = 1_767_225_600_000;

/** A timer object. The kernel stores its slot and generation in it, so cancelling needs no closure. */
export interface Waiter {
  due(): void;
  slot: number;
  generation: number;
}

/** Handles an event whose kind is in the upper four bits of `b`. Returns false for kinds that it does not handle. */
export type KernelHandler = (a: number, b: number) => boolean;

export interface SimKernelInit {
  /** The Unix time in ms at which virtual time starts. Default: 1 January 2026. */
  readonly startMs?: number;
}

/** Kind 0: `a` is a callback's slot, the low 28 bits of `b` its generation. */
const callbackKind = 0;
const generationMask = 0x0fffffff;

export class SimKernel {
  readonly scheduler = new EventScheduler();
  readonly digest = new RunDigest();

  readonly #startMs: number;
  readonly #handlers: KernelHandler[] = [];
  readonly #watchers: (() => void)[] = [];
  /** Callbacks by slot. Slots are reused immediately; the generation distinguishes stale events from current ones. */
  readonly #callbacks: (Waiter | (() => void) | undefined)[] = [];
  readonly #generations: number[] = [];
  readonly #freeSlots: number[] = [];
  /** Callbacks to run at the end of the current event. */
  readonly #deferred: (() => void)[] = [];
  #cancelledCount = 0;
  #isStepping = false;
  #isHandling = false;

  constructor(init: SimKernelInit = {}) {
    this.#startMs = init.startMs ?? simEpochMs;
  }

  get nowTick(): number {
    return this.scheduler.nowTick;
  }

  /** The virtual time in whole Unix ms, without any peer's clock skew. */
  nowMs(): number {
    return this.#startMs + Math.floor(this.scheduler.nowTick / ticksPerMs);
  }

  get pendingCount(): number {
    return this.scheduler.pendingCount - this.#cancelledCount;
  }

  /** The number of events processed so far, including cancelled ones. */
  get eventCount(): number {
    return this.scheduler.eventCount;
  }

  /** Registers a handler for a model's event kinds. Handlers are tried in registration order. */
  register(handler: KernelHandler): void {
    this.#handlers.push(handler);
  }

  /** Calls `watch` after every event, for example to check invariants. */
  watch(watch: () => void): void {
    this.#watchers.push(watch);
  }

  /** Runs `callback` at `dueAtMs`, or now if that time has passed. Returns a cancel function. */
  schedule(dueAtMs: number, callback: () => void): () => void {
    return this.scheduleTick((Math.ceil(dueAtMs) - this.#startMs) * ticksPerMs, callback);
  }

  /** Like {@link schedule}, with tick precision. */
  scheduleTick(dueTick: number, callback: () => void): () => void {
    const slot = this.#take(dueTick, callback);
    const generation = this.#generations[slot]!;
    return () => this.#drop(slot, generation);
  }

  /** Like {@link schedule}, but allocates no closures. */
  wait(dueAtMs: number, waiter: Waiter): void {
    waiter.slot = this.#take((Math.ceil(dueAtMs) - this.#startMs) * ticksPerMs, waiter);
    waiter.generation = this.#generations[waiter.slot]!;
  }

  /** Cancels a timer. Does nothing if it has already fired. */
  giveUp(waiter: Waiter): void {
    this.#drop(waiter.slot, waiter.generation);
  }

  /** Schedules `callback` and returns its slot. */
  #take(dueTick: number, callback: Waiter | (() => void)): number {
    const slot = this.#freeSlots.pop() ?? this.#callbacks.length;
    const generation = ((this.#generations[slot] ?? 0) + 1) & generationMask;
    this.#callbacks[slot] = callback;
    this.#generations[slot] = generation;
    this.scheduler.schedule(Math.max(this.scheduler.nowTick, dueTick), slot, generation);
    return slot;
  }

  #drop(slot: number, generation: number): void {
    if (this.#generations[slot] !== generation || this.#callbacks[slot] === undefined) return;
    this.#callbacks[slot] = undefined;
    this.#freeSlots.push(slot);
    this.#cancelledCount++;
  }

  /**
   * Runs `callback` after the current event and before the next, like the end of an event loop turn. Outside an event,
   * it is scheduled for the current tick.
   */
  defer(callback: () => void): void {
    if (this.#isHandling) this.#deferred.push(callback);
    else this.scheduleTick(this.scheduler.nowTick, callback);
  }

  /** Advances time to the next event and runs it. Returns false if no event is due by `untilMs`. */
  step(untilMs = Number.POSITIVE_INFINITY): boolean {
    if (this.pendingCount === 0) return false;
    this.#isStepping = true;
    const before = this.scheduler.eventCount;
    this.scheduler.run((untilMs - this.#startMs) * ticksPerMs, this.#handle);
    this.#isStepping = false;
    return this.scheduler.eventCount > before;
  }

  /** Runs all events due by `untilMs` and advances the clock to it. Returns their number, including cancelled ones. */
  runUntil(untilMs: number): number {
    return this.scheduler.run((untilMs - this.#startMs) * ticksPerMs, this.#handle);
  }

  runFor(durationMs: number): number {
    return this.runUntil(this.nowMs() + durationMs);
  }

  readonly #handle = (a: number, b: number): void => {
    this.#isHandling = true;
    try {
      if (b >>> 28 === callbackKind) {
        if (!this.#runCallback(a, b & generationMask)) return;
      } else if (!this.#runHandler(a, b)) throw new Error(`no model handles events of kind ${b >>> 28}`);
      if (this.#deferred.length > 0) this.#runDeferred();
    } finally {
      this.#isHandling = false;
    }
    if (this.#watchers.length > 0) for (const watch of this.#watchers) watch();
    if (this.#isStepping) this.scheduler.stop();
  };

  /** Runs the deferred callbacks in order, including any that they defer. */
  #runDeferred(): void {
    for (let callback = this.#deferred.shift(); callback !== undefined; callback = this.#deferred.shift()) {
      callback();
    }
  }

  /** Runs a callback. Returns false if it was cancelled. */
  #runCallback(slot: number, generation: number): boolean {
    const callback = this.#callbacks[slot];
    if (callback === undefined || this.#generations[slot] !== generation) {
      this.#cancelledCount--;
      return false;
    }
    this.digest.add(this.scheduler.nowTick, slot, generation);
    this.#callbacks[slot] = undefined;
    this.#freeSlots.push(slot);
    if (typeof callback === 'function') callback();
    else callback.due();
    return true;
  }

  #runHandler(a: number, b: number): boolean {
    this.digest.add(this.scheduler.nowTick, a, b);
    for (let at = 0; at < this.#handlers.length; at++) if (this.#handlers[at]!(a, b)) return true;
    return false;
  }
}
