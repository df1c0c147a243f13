/**
 * Gives a handler, or one step's function, the outcomes of its steps one at a time: first the recorded ones in their
 * recorded order, then the new ones. So each attempt sees the same winner of a race.
 */
import type { StepNote } from '../../../protocol/calls/index.ts';

export interface StepOrderInit {
  /** How long the code may take to reach a recorded step, beyond twice the time that it took before. */
  readonly stallMs: number;
  /** The code has not reached this step. Returns whether to continue without it. */
  onStall(missing: StepNote): boolean;
  /** Whether no new effect may begin before the code has reached this step. */
  isGuarded(id: string, note: StepNote): boolean;
}

interface Waiter {
  readonly rank: number;
  readonly resolve: () => void;
}

/** A wrong guess stops the call, so the code has this long to reach its next step. */
export const stopStallMs = 10_000;
/** Half of the default deadline. */
const stallMsMax = 30_000;

/** Calls back when the promises that are settled have run their handlers. */
function onNextTurn(callback: () => void): void {
  (globalThis.process?.getBuiltinModule?.('node:timers')?.setImmediate ?? setTimeout)(callback);
}

export class StepOrder {
  readonly #init: StepOrderInit;
  /** The recorded steps that the code has not begun, by id and in order. */
  readonly unreached = new Map<string, StepNote>();
  /** The steps that `isGuarded` has chosen. */
  readonly guarded = new Set<StepNote>();
  /** The outcomes that the code has yet to get, in order, and whether each is from an earlier attempt. */
  readonly #pending = new Map<number, boolean>();
  readonly #ready = new Map<number, () => void>();
  readonly #items: Waiter[] = [];
  readonly #overdue: Waiter[] = [];
  readonly #blocked: (() => void)[] = [];
  readonly #onReached = new Set<() => void>();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isScheduled = false;
  #hasStalled = false;
  /** The `order` of the last outcome that the code got, and when. */
  delivered = 0;
  deliveredAtMs = Date.now();

  constructor(recorded: readonly (readonly [string, StepNote])[], init: StepOrderInit) {
    this.#init = init;
    for (const [id, note] of recorded) {
      this.unreached.set(id, note);
      if (init.isGuarded(id, note)) this.guarded.add(note);
      if (note.begins === undefined) this.#pending.set(note.order, true);
    }
  }

  reach(id: string): void {
    const note = this.unreached.get(id);
    if (note === undefined) return;

    this.unreached.delete(id);
    this.guarded.delete(note);
    for (const listener of this.#onReached) listener();
    this.#schedule();
  }

  /** Reserves the last place for a new outcome. */
  append(order: number): void {
    this.#pending.set(order, false);
  }

  async awaitTurn(order: number): Promise<void> {
    if (this.#pending.has(order)) await this.#wait((resolve) => this.#ready.set(order, resolve));
  }

  /** For a stream's item that came after the outcome `order`. */
  async awaitDelivery(order: number): Promise<void> {
    if (this.delivered < order) await this.#wait((resolve) => this.#items.push({ rank: order, resolve }));
  }

  /** Orders the waits that have ended while the call had no worker, by the time at which they did. */
  awaitOverdue(endedAt: number): Promise<void> {
    return this.#wait((resolve) => this.#overdue.push({ rank: endedAt, resolve }));
  }

  /** Resolves when the code has begun all recorded steps, or continues without them. */
  async awaitReplay(): Promise<void> {
    if (this.unreached.size > 0) await this.#wait((resolve) => this.#blocked.push(resolve));
  }

  /** Waits until the code has begun all guarded steps. Returns the first of them if it does not come. */
  async findMissed(): Promise<StepNote | undefined> {
    while (this.guarded.size > 0) {
      const [missing] = this.guarded;
      const { promise, resolve } = Promise.withResolvers<boolean>();
      const onReached = () => resolve(true);
      const timer = setTimeout(resolve, planStallMs(stopStallMs, missing), false);
      this.#onReached.add(onReached);

      const hasAdvanced = await promise;
      clearTimeout(timer);
      this.#onReached.delete(onReached);
      if (!hasAdvanced) return missing;
    }
    return undefined;
  }

  #wait(register: (resolve: () => void) => unknown): Promise<void> {
    this.#schedule();
    return new Promise(register);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;

    onNextTurn(() => {
      this.#isScheduled = false;
      if (this.#releaseNext()) {
        clearTimeout(this.#timer);
        this.#timer = undefined;
        if (this.#hasWaiters) this.#schedule();
      } else this.#watchForStall();
    });
  }

  get #hasWaiters(): boolean {
    return this.#ready.size + this.#items.length + this.#overdue.length + this.#blocked.length > 0;
  }

  #releaseNext(): boolean {
    const [next = Infinity] = this.#pending.keys();
    if (releaseFirst(this.#items, next)) return true;

    const resolve = this.#ready.get(next);
    if (resolve !== undefined) {
      this.#ready.delete(next);
      this.#pending.delete(next);
      this.delivered = next;
      this.deliveredAtMs = Date.now();
      resolve();
      return true;
    }

    const isStuck = this.#hasStalled && next === Infinity;
    if (this.#blocked.length > 0 && (this.unreached.size === 0 || isStuck)) {
      for (const release of this.#blocked.splice(0)) release();
      return true;
    }
    return next === Infinity && releaseFirst(this.#overdue, Infinity);
  }

  #watchForStall(): void {
    const [[next, isRecorded] = [0, true]] = this.#pending;
    if (!isRecorded || !this.#hasWaiters || this.#timer !== undefined) return;

    const missing = this.unreached.values().find(({ order }) => next === 0 || order === next);
    const waitMs = planStallMs(this.#init.stallMs, missing);
    const skip = (): void => {
      this.#timer = undefined;
      const isMissing = this.unreached.values().some((note) => note === missing);
      if (isMissing && !this.#init.onStall(missing!)) return;

      this.#hasStalled ||= isMissing;
      if (!this.#ready.has(next)) this.#pending.delete(next);
      this.#schedule();
    };

    if (this.#hasStalled) skip();
    else this.#timer = setTimeout(skip, waitMs);
  }
}

function planStallMs(baseMs: number, missing: StepNote | undefined): number {
  return Math.min(stallMsMax, baseMs + 2 * (missing?.leadMs ?? 0));
}

/** Releases the waiter with the lowest rank, if that is below `limit`. */
function releaseFirst(waiters: Waiter[], limit: number): boolean {
  const [first] = waiters.sort((a, b) => a.rank - b.rank);
  if (first === undefined || first.rank >= limit) return false;

  waiters.shift();
  first.resolve();
  return true;
}
