/** An LRU cache. A Map iterates in insertion order, so its first entry is the least recently used. */
export class BoundedCache<Key, Value> {
  readonly #entries = new Map<Key, Value>();
  readonly #max: number;

  constructor(max: number) {
    this.#max = max;
  }

  get(key: Key, make: () => Value): Value {
    const isKnown = this.#entries.has(key);
    const value = isKnown ? (this.#entries.get(key) as Value) : make();
    if (isKnown) this.#entries.delete(key);
    else if (this.#entries.size >= this.#max) this.#entries.delete(this.#entries.keys().next().value as Key);
    this.#entries.set(key, value);
    return value;
  }
}
