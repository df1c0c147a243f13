/** An LRU cache. A Map iterates in insertion order, so its first entry is the least recently used. */
export class BoundedCache<Key, Value> {
  readonly #entries = new Map<Key, Value>();
  readonly #max: number;

  constructor(max: number) {
    this.#max = max;
  }

  /** Reads an entry without making it the most recently used. */
  peek(key: Key): Value | undefined {
    return this.#entries.get(key);
  }

  /** A full cache drops its oldest hundredth, because V8 passes all deleted entries to find a Map's first. */
  set(key: Key, value: Value): void {
    this.#entries.delete(key);
    if (this.#entries.size >= this.#max)
      for (const oldest of this.#entries.keys().take(Math.ceil(this.#max / 100)))
        this.#entries.delete(oldest);
    this.#entries.set(key, value);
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
