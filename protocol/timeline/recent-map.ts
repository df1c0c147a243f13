import { LRUCache } from 'lru-cache';

/** As many as a node stores events. */
const keysMax = 20_000;

interface RecentMap<Value> {
  get(key: unknown): Value | undefined;
  has(key: unknown): boolean;
  set(key: unknown, value: Value): unknown;
  delete(key: unknown): boolean;
}

/** A map that forgets its oldest keys, because a timeline may be followed for months. */
export const createRecentMap = <Value>(): RecentMap<Value> =>
  new LRUCache<string, Value & {}>({ maxSize: keysMax, sizeCalculation: () => 1 }) as RecentMap<Value>;
