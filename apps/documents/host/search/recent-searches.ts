/** A folder searches for a request to decide on its offer, and a moment later again for the requester. */
import type { Database } from './database.ts';

const keptMax = 64;
const keptMs = 5_000;

export class RecentSearches<Result> {
  readonly #kept = new Map<string, { readonly result: Promise<Result>; readonly atMs: number }>();

  /** Returns the result of the same search once more, unless the database has changed since that search began. */
  reuse(db: Database, request: unknown, search: () => Promise<Result>): Promise<Result> {
    const key = JSON.stringify([db.count('SELECT total_changes()'), request]);
    const atMs = performance.now();
    for (const [old, keptSearch] of this.#kept) {
      if (atMs - keptSearch.atMs > keptMs || this.#kept.size > keptMax) this.#kept.delete(old);
    }
    const result = this.#kept.get(key)?.result ?? search();
    if (!this.#kept.delete(key)) this.#kept.set(key, { result, atMs });
    return result;
  }
}
