/**
 * Decides when an order may run. Usually they run one at a time. Beside a long one, a second may run, and that gives way
 * to a new query after a while. So no number of long queries makes a short one wait for their end.
 */

/** Nearly all queries over cached rows are shorter. */
export const longMs = 2_000;
/** Enough to start a process and run a short query on a busy host. */
export const sliceMs = 6_000;
/** One query is an order of each source on this host. */
const waitingMax = 256;

export interface Turn {
  /** Aborts if the order must stop, and wait again. */
  readonly displaced: AbortSignal;
  /** Another order was running when it began. */
  readonly isSecond: boolean;
  leave(): void;
}

interface Running {
  readonly query: unknown;
  readonly displace: AbortController;
  isLong: boolean;
  isSliceUsed: boolean;
}

export class SqlTurns {
  /** The older first. */
  readonly #running: Running[] = [];
  readonly #waiting = new Set<{ readonly query: unknown; wasDisplaced: boolean; begin(): void }>();

  /** The orders of one query have the same `query`. @throws Error if too many wait, and the reason of `signal` */
  async enter(query: unknown, wasDisplaced: boolean, signal: AbortSignal): Promise<Turn> {
    signal.throwIfAborted();
    if (this.#waiting.size >= waitingMax) throw new Error('too many orders wait');

    const { promise, resolve, reject } = Promise.withResolvers<Turn>();
    const waiter = { query, wasDisplaced, begin: () => resolve(this.#begin(query)) };
    const abort = () => this.#waiting.delete(waiter) && reject(signal.reason);
    signal.addEventListener('abort', abort);
    this.#waiting.add(waiter);
    this.#admit();
    return promise.finally(() => signal.removeEventListener('abort', abort));
  }

  #admit(): void {
    const [first, second] = this.#running;
    const others = [...this.#waiting].filter(({ query }) =>
      this.#running.every((turn) => turn.query !== query),
    );
    const fresh = others.find(({ wasDisplaced }) => !wasDisplaced);

    if (second !== undefined) {
      if (!second.isSliceUsed || fresh === undefined) return;
      for (const waiter of this.#waiting) waiter.wasDisplaced ||= waiter.query === second.query;
      second.displace.abort();
      return;
    }

    // The first place goes by arrival, so a displaced order does not starve.
    const next = first === undefined ? others[0] : (fresh ?? others[0]);
    if (next === undefined || first?.isLong === false) return;
    this.#waiting.delete(next);
    next.begin();
  }

  #begin(query: unknown): Turn {
    const running: Running = { query, displace: new AbortController(), isLong: false, isSliceUsed: false };
    const markAfter = (ms: number, mark: 'isLong' | 'isSliceUsed') =>
      setTimeout(() => {
        running[mark] = true;
        this.#admit();
      }, ms);
    const timers = [markAfter(longMs, 'isLong'), markAfter(sliceMs, 'isSliceUsed')];
    this.#running.push(running);

    return {
      displaced: running.displace.signal,
      isSecond: this.#running.length > 1,
      leave: () => {
        timers.forEach(clearTimeout);
        this.#running.splice(this.#running.indexOf(running), 1);
        this.#admit();
      },
    };
  }
}
