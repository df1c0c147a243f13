/** Items by a number, the least first. */
export class MinHeap<Item> {
  readonly #ranks: number[] = [];
  readonly #items: Item[] = [];

  /** Infinite when the heap is empty. */
  get leastRank(): number {
    return this.#ranks[0] ?? Number.POSITIVE_INFINITY;
  }

  get size(): number {
    return this.#items.length;
  }

  push(rank: number, item: Item): void {
    let at = this.size;
    for (let up = (at - 1) >> 1; at > 0 && this.#ranks[up]! > rank; at = up, up = (at - 1) >> 1)
      this.#put(at, this.#ranks[up]!, this.#items[up]!);
    this.#put(at, rank, item);
  }

  pop(): Item | undefined {
    const least = this.#items[0];
    const [rank, item] = [this.#ranks.pop()!, this.#items.pop()!];
    if (this.size === 0) return least;
    let at = 0;
    for (let down = 1; down < this.size; at = down, down = 2 * at + 1) {
      if (down + 1 < this.size && this.#ranks[down + 1]! < this.#ranks[down]!) down += 1;
      if (this.#ranks[down]! >= rank) break;
      this.#put(at, this.#ranks[down]!, this.#items[down]!);
    }
    this.#put(at, rank, item);
    return least;
  }

  #put(at: number, rank: number, item: Item): void {
    this.#ranks[at] = rank;
    this.#items[at] = item;
  }
}
