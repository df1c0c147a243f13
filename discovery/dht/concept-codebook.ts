/**
 * A codebook that every node can build alone: one direction for each concept of the shipped lexicon. It is
 * trained on nothing, so no data can skew it, and any embedder that answers at once can build its own.
 */
import { lexiconSources, readLexicon } from '../lexicon/index.ts';
import type { VectorSource } from '../vector-source.ts';
import { type BucketKeys, createCodebookKeys, dot } from './bucket-keys.ts';

/** Terms of a concept that make its direction: the first ones say it best. */
const termsPerConcept = 4;

/** By source: a codebook is always the same, and peers of one process share it. */
const made = new WeakMap<VectorSource, readonly Float32Array[]>();

/** One unit vector per concept, in the lexicon's order; concepts without a vector are left out. */
export function createConceptCodebook(vectors: VectorSource): readonly Float32Array[] {
  const codebook = made.get(vectors) ?? embedConcepts(vectors);
  made.set(vectors, codebook);
  return codebook;
}

/**
 * A record lies in the buckets nearest by all its layers, where this release looks, and in those nearest by the first
 * layer alone, where the last release does. Most are the same: together they are about one more.
 */
export function createConceptKeys(vectors: VectorSource, copyCount: number): BucketKeys {
  const own = createCodebookKeys(createConceptCodebook(vectors), copyCount);
  if (vectors.common === undefined) return own;
  const common = createCodebookKeys(createConceptCodebook(vectors.common), copyCount);
  const { dimensions } = vectors.common;
  return {
    ...own,
    bucketsOf: (vector) => [
      ...new Set([...common.bucketsOf(vector.subarray(0, dimensions)), ...own.bucketsOf(vector)]),
    ],
  };
}

function embedConcepts(vectors: VectorSource): readonly Float32Array[] {
  return readLexicon(lexiconSources)
    .map((concept) => concept.terms.slice(0, termsPerConcept).map((term) => term.text))
    .map((terms) => vectors.embed(terms.join(', ')))
    .filter((vector) => dot(vector, vector) > 0);
}
