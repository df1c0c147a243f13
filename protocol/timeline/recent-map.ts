/** As many as a node stores events. */
const keysMax = 20_000;

/** A map that forgets its oldest keys, because a timeline may be followed for months. */
export class RecentMap<Value> extends Map<unknown, Value> {
  override set(key: unknown, value: Value): this {
    if (this.size >= keysMax) for (const old of this.keys().take(keysMax / 10)) this.delete(old);
    return super.set(key, value);
  }
}
