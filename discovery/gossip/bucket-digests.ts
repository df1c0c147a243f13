/**
 * Keeps one short digest per bucket of a keyed set, which two nodes compare first in anti-entropy. A bucket is rehashed
 * lazily, only when it has changed and is compared, because a forming mesh changes constantly and compares rarely.
 */
import { compareText, toHex, utf8 } from '../../protocol/bytes.ts';
import type { Keys } from '../../protocol/ports.ts';
import { shortIdLength, syncBucketCount } from '../index-messages.ts';
import { bucketOf } from './record-table.ts';

export interface BucketDigestsComponents<Name extends string> {
  readonly hash: Keys['hash'];
  /** Visit all names there are now, each once. */
  eachName(visit: (name: Name) => void): void;
  /** Returns a one-line description of an item's state, on which two nodes must agree. */
  describe(name: Name): string;
}

export class BucketDigests<Name extends string> {
  readonly #components: BucketDigestsComponents<Name>;
  /** By bucket; `undefined` where something changed since. Empty buckets have an empty digest. */
  readonly #digests: (string | undefined)[] = Array.from({ length: syncBucketCount }, () => '');
  /** The cached list of all digests, rebuilt after a change. */
  #list: readonly string[] | undefined;

  constructor(components: BucketDigestsComponents<Name>) {
    this.#components = components;
  }

  /** Invalidates the bucket of an item that was added, removed or changed. */
  changed(name: Name): void {
    this.#digests[bucketOf(name, syncBucketCount)] = undefined;
    this.#list = undefined;
  }

  /** Digests in the order of the buckets. */
  list(): readonly string[] {
    if (this.#list === undefined) {
      this.#renew(this.#namesWhere((at) => this.#digests[at] === undefined));
      this.#list = [...(this.#digests as string[])];
    }
    return this.#list;
  }

  /** The names in all buckets whose digest is another one than in `other`. */
  namesWhereDifferent(other: readonly string[]): readonly Name[] {
    // A peer with an empty bucket lacks all of it, so a late joiner's data needs no hashing.
    const buckets = this.#namesWhere((at) => other[at] === '' || this.#digests[at] !== other[at]);
    this.#renew(buckets.map((names, at) => (other[at] === '' ? undefined : names)));
    return buckets.flatMap((names, at) =>
      names !== undefined && (other[at] === '' || this.#digests[at] !== other[at]) ? names : [],
    );
  }

  /** Returns the names in each wanted bucket. */
  #namesWhere(isWanted: (at: number) => boolean): readonly (Name[] | undefined)[] {
    const buckets = this.#digests.map((_, at) => (isWanted(at) ? ([] as Name[]) : undefined));
    if (buckets.some((names) => names !== undefined)) {
      this.#components.eachName((name) => buckets[bucketOf(name, syncBucketCount)]?.push(name));
    }
    return buckets;
  }

  /** Hash the buckets that changed, as far as their names are given. */
  #renew(buckets: readonly (Name[] | undefined)[]): void {
    buckets.forEach((names, at) => {
      if (names !== undefined) this.#digests[at] ??= this.#compute(names);
    });
  }

  #compute(names: readonly Name[]): string {
    if (names.length === 0) return '';
    const { hash, describe } = this.#components;
    const lines = names.toSorted(compareText).map(describe);
    // Truncate the bytes, because a string slice would retain the whole string.
    return toHex(hash(utf8(lines.join('\n'))).subarray(0, shortIdLength / 2));
  }
}
