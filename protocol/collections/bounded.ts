/** Maps and sets that drop their oldest entry when they are full. To renew an entry, delete it and add it again. */

export class BoundedMap<Key, Value> extends Map<Key, Value> {
  readonly #sizeMax: number;

  constructor(sizeMax: number) {
    super();
    this.#sizeMax = sizeMax;
  }

  override set(key: Key, value: Value): this {
    super.set(key, value);
    evictOldest(this, this.#sizeMax);
    return this;
  }
}

export class BoundedSet<Value> extends Set<Value> {
  readonly #sizeMax: number;

  constructor(sizeMax: number) {
    super();
    this.#sizeMax = sizeMax;
  }

  override add(value: Value): this {
    super.add(value);
    evictOldest(this, this.#sizeMax);
    return this;
  }
}

interface Ordered<Key> {
  readonly size: number;
  keys(): Iterable<Key>;
  delete(key: Key): unknown;
}

/** Shrinks a plain map or set to `sizeMax` entries, such as a collection that is part of a stored or copied state. */
export function evictOldest<Key>(collection: Ordered<Key>, sizeMax: number): void {
  while (collection.size > sizeMax) collection.delete(oldestKey(collection));
}

/** The key that was added first. The collection must not be empty. */
export function oldestKey<Key>(collection: Pick<Ordered<Key>, 'keys'>): Key {
  const [oldest] = collection.keys();
  return oldest as Key;
}
