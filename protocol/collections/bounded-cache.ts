import { LRUCache } from 'lru-cache';

/** An LRU cache that computes a missing value, which may be `undefined`. */
export class BoundedCache<Key extends string, Value> {
  readonly #entries: LRUCache<Key, { readonly value: Value }>;

  constructor(max: number) {
    // With `max`, the library would allocate all its places at once.
    this.#entries = new LRUCache({ maxSize: max, sizeCalculation: () => 1 });
  }

  /** Reads an entry without making it the most recently used. */
  peek(key: Key): Value | undefined {
    return this.#entries.peek(key)?.value;
  }

  set(key: Key, value: Value): void {
    this.#entries.set(key, { value });
  }

  get(key: Key, make: () => Value): Value {
    const known = this.#entries.get(key);
    if (known !== undefined) return known.value;

    const value = make();
    this.set(key, value);
    return value;
  }
}
