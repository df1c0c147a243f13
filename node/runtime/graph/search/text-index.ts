/** The port of the search index: the words and vectors of each entity's text. */
import type { EntityFilter } from '../../../../crdt/graph/index.ts';

/** Each text has a number. Numbers rise, and a changed text gets a new one. */
export interface TextIndex {
  /** The entity must be in the graph's store. */
  put(id: string, words: readonly string[]): void;
  /** Also deletes the text's vectors. */
  delete(id: string): void;
  idOf(number: number): string | undefined;
  numberOf(id: string): number | undefined;
  readonly lastNumber: number;
  /** The latest texts that have all these words, the latest first. A hash collision may add others. */
  find(words: readonly string[], limit: number): number[];
  /** All texts whose entities match, or `undefined` if there may be more than `limit`. */
  selectFew(filter: EntityFilter, limit: number): number[] | undefined;
  /** Those of the texts that exist and whose entities match, in the same order. */
  keep(numbers: readonly number[], filter: EntityFilter): number[];
  /** The vectors of one embedder. Vectors of another embedding space are deleted. */
  vectors(embedder: EmbedderKind, space: string): VectorTable;
}

export type EmbedderKind = 'builtin' | 'model';

export interface VectorTable {
  /** The first texts without a vector. Their vectors must be stored in this order. */
  pending(limit: number): number[];
  get(number: number): Int8Array | undefined;
  put(number: number, vector: Int8Array, sketch: Uint8Array): void;
  sketches(): Iterable<readonly [number, Uint8Array]>;
}
