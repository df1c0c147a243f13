/**
 * A KV cache in blocks, as in vLLM. A block's key is a hash of the whole text up to its end. Running calls pin their
 * blocks. The others are evicted in the order of their last use, and a text loses its end first.
 * @see https://docs.vllm.ai/en/stable/design/prefix_caching/
 */

export const charsPerToken = 4;
/** vLLM has 16. Larger blocks keep the caches of 250 servers within a few hundred MB. */
export const blockTokens = 64;
const blockChars = blockTokens * charsPerToken;
/** V8 stores integers of this size without allocating. */
const keyMask = 2 ** 30 - 1;
/** A test mesh replaces `Math.random`, which makes every look-up in `Math` slow. */
const { imul } = Math;

/** Returns the keys of the text's whole blocks, by FNV-1a. */
export function hashBlocks(text: string): number[] {
  const keys: number[] = [];
  let hash = 0x811c9dc5;

  for (let end = blockChars; end <= text.length; end += blockChars) {
    for (let at = end - blockChars; at < end; at++) {
      hash = imul(hash ^ text.charCodeAt(at), 0x01000193);
    }
    keys.push((hash ^ (hash >>> 15)) & keyMask);
  }
  return keys;
}

export class PrefixCache {
  readonly #blocksMax: number;
  /** By key: the number of calls that use the block. */
  readonly #pins = new Map<number, number>();
  /** The least recently used first. */
  readonly #unpinned = new Set<number>();
  /** Each call has one unfinished block, which is never shared. */
  #callCount = 0;

  constructor(tokens: number) {
    this.#blocksMax = Math.floor(tokens / blockTokens) + 1;
  }

  /** The share of the cache that running calls hold. */
  get usage(): number {
    return this.#pinnedCount / this.#blocksMax;
  }

  get #pinnedCount(): number {
    return this.#pins.size + this.#callCount;
  }

  /** Returns how many of the first blocks are cached. */
  countCached(keys: readonly number[]): number {
    const firstMiss = keys.findIndex((key) => !this.#pins.has(key) && !this.#unpinned.has(key));
    return firstMiss < 0 ? keys.length : firstMiss;
  }

  /** Pins a call's blocks. Returns how many at its start were cached, or `undefined` if running calls leave no room. */
  pin(keys: readonly number[]): number | undefined {
    const addedCount = keys.reduce((count, key) => count + Number(!this.#pins.has(key)), 1);
    if (this.#pinnedCount + addedCount > this.#blocksMax) return undefined;

    const cachedCount = this.countCached(keys);
    this.#callCount += 1;
    for (const key of keys) {
      this.#unpinned.delete(key);
      this.#pins.set(key, (this.#pins.get(key) ?? 0) + 1);
    }

    for (const oldest of this.#unpinned) {
      if (this.#pinnedCount + this.#unpinned.size <= this.#blocksMax) break;
      this.#unpinned.delete(oldest);
    }
    return cachedCount;
  }

  /** Only the first `computedCount` blocks stay cached. */
  unpin(keys: readonly number[], computedCount: number): void {
    this.#callCount -= 1;

    for (let at = keys.length - 1; at >= 0; at--) {
      const key = keys[at]!;
      const pinCount = this.#pins.get(key)! - 1;
      if (pinCount > 0) {
        this.#pins.set(key, pinCount);
      } else {
        this.#pins.delete(key);
        if (at < computedCount) this.#unpinned.add(key);
      }
    }
  }
}
