/**
 * A queue in which callers take turns, as in fair queuing. Each caller's items keep their order.
 * `python/ampmesh/calls/turn_queue.py` does the same.
 */
export class TurnQueue<Item> {
  /** In the order of their turns. */
  readonly #lanes = new Map<string | undefined, Set<Item>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(caller: string | undefined, item: Item): void {
    this.#lanes.getOrInsertComputed(caller, () => new Set()).add(item);
    this.#size += 1;
  }

  /** Removes an item without using its caller's turn. Returns whether it was there. */
  delete(caller: string | undefined, item: Item): boolean {
    const lane = this.#lanes.get(caller);
    if (!lane?.delete(item)) return false;

    if (lane.size === 0) this.#lanes.delete(caller);
    this.#size -= 1;
    return true;
  }

  /** Removes the next item that may begin. Its caller then goes last. */
  take(mayBegin: (item: Item) => boolean): Item | undefined {
    for (const [caller, lane] of this.#lanes) {
      const item = lane.values().find(mayBegin);
      if (item === undefined) continue;

      this.delete(caller, item);
      if (this.#lanes.delete(caller)) this.#lanes.set(caller, lane);
      return item;
    }
    return undefined;
  }

  /** The number of items that would begin before a new item of `caller`. */
  countAhead(caller: string | undefined): number {
    const ownCount = this.#lanes.get(caller)?.size ?? 0;
    let count = 0;
    let roundCount = ownCount + 1;
    for (const [other, lane] of this.#lanes) {
      count += Math.min(lane.size, roundCount);
      if (other === caller) roundCount = ownCount;
    }
    return count;
  }

  /**
   * The newest item of the caller with the longest queue, if without it that queue is still as long as
   * `caller`'s.
   */
  findSurplus(caller: string | undefined): Item | undefined {
    let longest: Set<Item> | undefined;
    for (const lane of this.#lanes.values()) if (lane.size > (longest?.size ?? 1)) longest = lane;

    const ownCount = this.#lanes.get(caller)?.size ?? 0;
    return longest !== undefined && longest.size > ownCount + 1 ? [...longest].at(-1) : undefined;
  }
}
