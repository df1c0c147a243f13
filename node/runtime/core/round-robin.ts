/** Round-robin selection of anti-entropy partners: every peer is selected eventually, and load is spread evenly. */
import type { SpaceId } from '../../../protocol/brand.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import type { Rng } from '../../../protocol/ports.ts';

/** Selects `fanOut` items per call. The starting offset is random, so nodes do not all select the same peer first. */
export class RoundRobin {
  readonly #rng: Rng;
  readonly #fanOut: number;
  readonly #turnOf = new CompactMap<SpaceId, number>();

  constructor(rng: Rng, fanOut: number) {
    this.#rng = rng;
    this.#fanOut = fanOut;
  }

  forget(space: SpaceId): void {
    this.#turnOf.delete(space);
  }

  /** Returns the next `count` items of `all` in rotation, or all of them if there are no more than `count`. */
  next<One>(space: SpaceId, all: readonly One[], count: number = this.#fanOut): readonly One[] {
    if (all.length <= count) return all;
    const turn = this.#turnOf.get(space) ?? this.#rng.uint32() % all.length;
    this.#turnOf.set(space, turn + count);
    return Array.from({ length: count }, (_, i) => all[(turn + i) % all.length]!);
  }
}
