/**
 * Ends a deadlock between places and a program's own lock. The handler with the lock frees its place during a call, and
 * the others fill all places and then wait for the lock. To the limiter they look like slow handlers, so it acts only
 * when nothing has moved for a while. `python/ampmesh/calls/limiter.py` does the same.
 */

export interface StallRule {
  /** The program has chosen the limit, so it may guard an invariant. Only handlers that are cancelled lose that guard. */
  readonly isChosen: boolean;
  /** Called when a handler continues over the limit. */
  onExceeded(): void;
}

interface Watched {
  /** Whether a handler that has finished waiting needs a place. */
  hasResuming(): boolean;
  /** The signals of the handlers that hold a place. */
  listHolders(): readonly AbortSignal[];
  /** Lets the handler that has returned last continue. It is the most likely one to hold the lock. */
  resumeNewest(): void;
}

/** Handlers rarely all stand still for a second. A cancelled one gets a minute to end. */
const stallMs = { byDefault: 1_000, chosen: 60_000 } as const;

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
    if (!this.#limiter.hasResuming()) {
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
    if (!this.#limiter.hasResuming()) return;

    const leftMs = this.#movedAt + this.#stallMs - Date.now();
    this.#timer = setTimeout(() => this.#check(), leftMs > 0 ? leftMs : this.#stallMs);
    if (leftMs > 0 || this.busyCount > 0) return;
    if (this.#rule.isChosen && !this.#limiter.listHolders().every(({ aborted }) => aborted)) return;

    this.#hasStalled = true;
    this.#rule.onExceeded();
    this.#limiter.resumeNewest();
    this.notice({ hasMoved: true, isIdle: false });
  }
}
