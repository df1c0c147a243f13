/**
 * Keeps the long calls of a burst in order, although their values are transferred at the same time and end in any order.
 * `python/ampmesh/calls/lanes.py` does the same.
 */
export class Lanes {
  readonly #latest = new Map<string, Promise<unknown>>();

  isBusy(lane: string): boolean {
    return this.#latest.has(lane);
  }

  /** Settles like `transfer`, but not before the lane's earlier transfers. */
  follow<Value>(lane: string, transfer: Promise<Value>): Promise<Value> {
    const own = Promise.allSettled([this.#latest.get(lane), transfer]).then(() => transfer);
    const forget = () => this.#latest.get(lane) === own && this.#latest.delete(lane);
    this.#latest.set(lane, own);
    own.then(forget, forget);
    return own;
  }
}
