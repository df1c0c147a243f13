/**
 * The vectors of the stored records, with one index per embedding space. Texts are embedded lazily at search time, so a
 * node whose agents never search stores none. Ten thousand records take 0.2 s at the first search.
 */
import { CompactMap } from '../../protocol/collections/compact-map.ts';
import { sentenceDimensions, sentenceSpace } from '../embed/index.ts';
import { embedRecord } from '../layered-vector.ts';
import { readVector } from '../vector-annex.ts';
import { FlatVectorIndex } from '../vector-index.ts';
import type { VectorSource } from '../vector-source.ts';
import type { HeldRecord } from './known-nodes.ts';

/** Maximum number of embedding spaces besides the built-in one. A mesh uses one model, or two while migrating. */
const spacesMax = 2;
/** Length of the pending list at which replaced records are first pruned from it. */
const waitingMin = 1_024;

export class RecordVectors {
  readonly #vectors: VectorSource;
  readonly #indexes = new CompactMap<string, FlatVectorIndex<HeldRecord>>();
  /** Records added since the last search, possibly including some that have been replaced since. */
  #waiting: HeldRecord[] = [];
  #waitingMax = waitingMin;
  readonly #isHeld: (held: HeldRecord) => boolean;

  /** `isHeld` returns whether a record is still the current one under its key. */
  constructor(vectors: VectorSource, isHeld: (held: HeldRecord) => boolean) {
    this.#vectors = vectors;
    this.#isHeld = isHeld;
  }

  /** Queues a new or updated record for indexing. A withdrawal only removes the older version. */
  put(held: HeldRecord): void {
    if (held.sealed.body.withdrawn === true) this.delete(held.key);
    else this.#waiting.push(held);
    if (this.#waiting.length < this.#waitingMax) return;
    this.#waiting = this.#waiting.filter(this.#isHeld);
    this.#waitingMax = Math.max(waitingMin, 2 * this.#waiting.length);
  }

  delete(key: string): void {
    for (const index of this.#indexes.values()) index.delete(key);
  }

  /** Returns the index of an embedding space, after indexing all pending records. */
  of(space: string): FlatVectorIndex<HeldRecord> | undefined {
    for (const held of this.#waiting) if (this.#isHeld(held)) this.#index(held);
    this.#waiting = [];
    this.#waitingMax = waitingMin;
    const { space: builtin, dimensions } = this.#vectors;
    return space === builtin ? this.#indexOf(builtin, dimensions) : this.#indexes.get(space);
  }

  #index(held: HeldRecord): void {
    const { space } = this.#vectors;
    for (const index of this.#indexes.values()) index.delete(held.key);
    this.#indexOf(space, this.#vectors.dimensions)!.set(
      held.key,
      embedRecord(this.#vectors, held.sealed.body, undefined),
      held,
    );
    const dense = held.annex === undefined ? undefined : readVector(held.annex.body.vector);
    if (dense === undefined || dense.length % 4 !== 0 || held.annex!.body.space === space) return;
    const annex = held.annex!.body;
    if (annex.space === sentenceSpace && dense.length !== sentenceDimensions) return;
    const vector =
      annex.space === sentenceSpace ? embedRecord(this.#vectors, held.sealed.body, annex) : dense;
    this.#indexOf(annex.space, vector.length)?.set(held.key, vector, held);
  }

  /** Returns or creates a space's index, or `undefined` if its dimensions differ or there are too many spaces. */
  #indexOf(space: string, dimensions: number): FlatVectorIndex<HeldRecord> | undefined {
    const known = this.#indexes.get(space);
    if (known !== undefined) return known.dimensions === dimensions ? known : undefined;
    if (this.#indexes.size > spacesMax) return undefined;
    const index = new FlatVectorIndex<HeldRecord>(dimensions);
    this.#indexes.set(space, index);
    return index;
  }
}
