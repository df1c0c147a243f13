/**
 * Ends a deadlock between places and a program's own lock. The handler with the lock frees its place during a call, and
 * the others fill all places and then wait for the lock. To the limiter they look like slow handlers, so it acts only
 * when nothing has moved for a while, and sooner if a returning handler is further along than they are.
 * `python/ampmesh/calls/limiter.py` does the same.
 */

export interface StallRule {
  /** The program has chosen the limit, so it may guard an invariant. Only handlers that are cancelled lose that guard. */
  readonly isChosen: boolean;
  /** Called when a handler continues over the limit. */
  onExceeded(): void;
}

/** How far a handler has come. */
export interface Progress {
  readonly signal: AbortSignal;
  readonly deadlineAt: number;
  /** How often it has given up its place. */
  releaseCount: number;
  /** How long it had held its place until then. */
  heldMs: number;
}

interface Watched {
  /** The handlers that have finished waiting and need a place, in the order of their return. */
  readonly resuming: ReadonlySet<{ readonly progress: Progress; resume(): void }>;
  listHolders(): readonly Progress[];
}

/** Handlers rarely all stand still for a second. A cancelled one gets a minute to end. */
const stallMs = { byDefault: 1_000, chosen: 60_000, max: 600_000 } as const;

export class StallWatch {
  /** The holders that wait for an LLM or a timer, and will therefore move again. */
  busyCount = 0;
  readonly #rule: StallRule;
  readonly #limiter: Watched;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #movedAt = 0;
  #hasStalled = false;

  constructor(rule: StallRule, limiter: Watched) {
    this.#rule = rule;
    this.#limiter = limiter;
  }

  /** The places beyond the limit that a returning handler may take, so that not each turn at a lock costs a stall. */
  get spareCount(): number {
    return this.#hasStalled && !this.#rule.isChosen ? 1 : 0;
  }

  /** Call it when a place is freed, or a handler begins to wait for one. */
  notice({ hasMoved, isIdle }: { readonly hasMoved: boolean; readonly isIdle: boolean }): void {
    if (isIdle) this.#hasStalled = false;
    if (this.#limiter.resuming.size === 0) {
      clearTimeout(this.#timer);
      this.#timer = undefined;
      return;
    }

    if (hasMoved || this.#timer === undefined) this.#movedAt = Date.now();
    this.#timer ??= setTimeout(() => this.#check(), this.#stallMs);
  }

  get #stallMs(): number {
    return this.#rule.isChosen ? stallMs.chosen : stallMs.byDefault;
  }

  #check(): void {
    this.#timer = undefined;
    if (this.#limiter.resuming.size === 0) return;

    const leftMs = this.#movedAt + this.#stallMs - Date.now();
    this.#timer = setTimeout(() => this.#check(), leftMs > 0 ? leftMs : this.#stallMs);
    if (leftMs > 0 || this.busyCount > 0) return;

    // The handler that has returned last is the most likely one to hold the lock.
    const holders = this.#limiter.listHolders();
    const handler = [...this.#limiter.resuming].findLast(({ progress }) =>
      this.#mayExceed(progress, holders),
    );
    if (handler === undefined) return;

    this.#hasStalled = true;
    this.#rule.onExceeded();
    handler.resume();
    this.notice({ hasMoved: true, isIdle: false });
  }

  #mayExceed({ releaseCount, heldMs, deadlineAt }: Progress, holders: readonly Progress[]): boolean {
    if (this.#rule.isChosen) return holders.every(({ signal }) => signal.aborted);
    if (this.#hasStalled) return true;

    // Those that wait for its lock have not reached its call. If they are only slow, they need as long as it did.
    const isAhead = holders.some((holder) => holder.releaseCount < releaseCount);
    const aheadMs = isAhead ? heldMs + stallMs.byDefault : Infinity;
    // Beyond half of its time, it could not finish work that is as slow as theirs.
    return Date.now() - this.#movedAt >= Math.min(aheadMs, (deadlineAt - this.#movedAt) / 2, stallMs.max);
  }
}
