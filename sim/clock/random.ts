/**
 * Seeded random numbers in independent streams. A stream is named by a path, such as `"peer" 17 "mesh"`, so an extra
 * draw in one stream does not change the numbers of another.
 */
import { Xoroshiro128Plus } from './xoroshiro.ts';

export class RandomStream extends Xoroshiro128Plus {
  readonly #path: readonly [number, number, number, number];

  private constructor(path: readonly [number, number, number, number]) {
    super(path[0], path[1], path[2], path[3]);
    this.#path = path;
  }

  /** The root stream of a run. `seed` is any safe integer. */
  static fromSeed(seed: number): RandomStream {
    return new RandomStream(
      mix([0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a], [seed, Math.floor(seed / 2 ** 32)]),
    );
  }

  /**
   * Creates a stream without mixing the seed, so similar seeds start similarly. Use it only to reproduce recorded
   * seeds.
   */
  static fromUnmixedSeed(seed: number): RandomStream {
    return new RandomStream([-1, ~seed, seed | 0, 0]);
  }

  /** Derives an independent stream. The result depends only on the names, not on earlier draws. */
  split(...names: readonly (string | number)[]): RandomStream {
    let path = this.#path;
    for (const name of names) {
      path = mix(path, typeof name === 'number' ? [name, 1] : [...codeUnits(name), 2]);
    }
    return new RandomStream(path);
  }

  /** A uniform integer in [0, 2^32). */
  uint32(): number {
    return this.next() >>> 0;
  }

  /** A uniform number in [0, 1) with 32 bits. */
  unit(): number {
    return (this.next() >>> 0) * 2 ** -32;
  }

  /** A uniform integer in [0, bound), bound at most 2^31. Bias below bound / 2^32. */
  below(bound: number): number {
    return Math.floor((this.next() >>> 0) * 2 ** -32 * bound);
  }

  /** A uniform integer in [from, to]. */
  between(from: number, to: number): number {
    return from + this.below(to - from + 1);
  }

  chance(probability: number): boolean {
    return this.unit() < probability;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!;
  }

  /** Selects each item independently with the given probability. */
  some<T>(items: readonly T[], probability: number): T[] {
    return items.filter(() => this.chance(probability));
  }

  /** Standard normal, by Box and Muller 1958. */
  normal(): number {
    const radius = Math.sqrt(-2 * Math.log(1 - this.unit()));
    return radius * Math.cos(2 * Math.PI * this.unit());
  }

  /** Exponential with the given mean. */
  exponential(mean: number): number {
    return -mean * Math.log(1 - this.unit());
  }

  bytes(count: number): Uint8Array {
    const bytes = new Uint8Array(count);
    for (let i = 0; i < count; i++) bytes[i] = this.next() >>> 24;
    return bytes;
  }

  /** Shuffles a list in place (Fisher and Yates). */
  shuffle<T extends { length: number; [index: number]: unknown }>(list: T): T {
    for (let i = list.length - 1; i > 0; i--) {
      const j = this.below(i + 1);
      const kept = list[i];
      list[i] = list[j];
      list[j] = kept;
    }
    return list;
  }
}

/** Creates a seeded replacement for `Math.random`. */
export function createRandom(seed: number): () => number {
  const stream = RandomStream.fromUnmixedSeed(seed);
  return () => stream.unit();
}

/** A well-mixed 32-bit hash of two integers. It gives each link its properties without storing them. */
export function hashPair(seed: number, low: number, high: number): number {
  let x = Math.imul(low ^ seed, 0x9e3779b1);
  x = Math.imul(x ^ (x >>> 15) ^ high, 0x85ebca6b);
  x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35);
  return (x ^ (x >>> 16)) >>> 0;
}

function codeUnits(text: string): number[] {
  return Array.from({ length: text.length }, (_, i) => text.charCodeAt(i));
}

/**
 * Mixes words into four lanes, like MurmurHash. The result is never all zero, because xoroshiro cannot leave that
 * state.
 */
function mix(
  path: readonly [number, number, number, number],
  words: readonly number[],
): [number, number, number, number] {
  let [a, b, c, d] = path;
  for (let at = 0; at < words.length + 4; at++) {
    const padding = at === words.length ? at : 0;
    // The words are followed by their count and three zeros.
    const word = at < words.length ? words[at]! | 0 : padding;
    a = hashPair(a, word, d) | 0;
    b = hashPair(b + 1, word, a) | 0;
    c = hashPair(c + 2, word, b) | 0;
    d = hashPair(d + 3, word, c) | 0;
  }
  return (a | b | c | d) === 0 ? [1, 2, 3, 4] : [a, b, c, d];
}
