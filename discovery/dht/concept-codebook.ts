/**
 * A codebook that every node can build independently, with one direction per concept of the bundled lexicon. It needs
 * no training data, so no data can skew it, and it works with any synchronous embedder.
 */
import { openShippedLexicon } from '../embed/builtin.ts';
import type { VectorSource } from '../vector-source.ts';
import { type BucketKeys, createCodebookKeys, domainMark, toUnit } from './bucket-keys.ts';

/** Cache by vector source. A codebook is deterministic, so peers in one process share it. */
const made = new WeakMap<VectorSource, readonly Float32Array[]>();
const domainsMade = new WeakMap<VectorSource, readonly Float32Array[]>();

/** One unit vector per concept, in the lexicon's order; concepts without a vector are left out. */
export function createConceptCodebook(vectors: VectorSource): readonly Float32Array[] {
  return embedConcepts(vectors).filter((vector) => vector.some((value) => value !== 0));
}

/**
 * Creates the default bucketing. A record is stored and searched under the concepts nearest by the
 * lexicon alone. With the word-vector table, it is also stored under the concepts nearest by both layers (mostly the
 * same) and its nearest domains. A concept bucket holds close matches in a mesh of any size. A domain bucket spans
 * about eight concepts and also holds matches that only the embedding model finds.
 */
export function createConceptKeys(vectors: VectorSource, copyCount: number): BucketKeys {
  if (vectors.common === undefined) return createCodebookKeys(createConceptCodebook(vectors), copyCount);
  const concepts = createCodebookKeys(createConceptCodebook(vectors), copyCount - 1);
  const common = createCodebookKeys(createConceptCodebook(vectors.common), copyCount);
  if (!domainsMade.has(vectors)) domainsMade.set(vectors, embedDomains(vectors));
  const domains = createCodebookKeys(domainsMade.get(vectors)!, copyCount, domainMark);
  const { dimensions } = vectors.common;
  return {
    bucketsOf: (vector) => [
      ...new Set([
        ...common.bucketsOf(vector.subarray(0, dimensions)),
        ...concepts.bucketsOf(vector),
        ...domains.bucketsOf(vector),
      ]),
    ],
    probesFor(vector, count) {
      const byLexicon = common.probesFor(vector.subarray(0, dimensions), count);
      const narrow = [
        // A query for many skills gets one bucket per skill, so start with the bucket that every release writes to.
        ...new Set([
          byLexicon[0]!,
          ...concepts.probesFor(vector, count).flatMap((probe, at) => [probe, byLexicon[at]!]),
        ]),
      ];
      return domains
        .probesFor(vector, count)
        .flatMap((wide, at) => [narrow[at]!, wide])
        .slice(0, count);
    },
  };
}

/** The mean direction of each domain's concepts, in the lexicon's order. */
function embedDomains(vectors: VectorSource): readonly Float32Array[] {
  const sums = new Map<string, Float32Array>();
  const directions = embedConcepts(vectors);
  for (const [index, { domain }] of openShippedLexicon().concepts.entries()) {
    const sum = sums.get(domain) ?? new Float32Array(vectors.dimensions);
    for (let at = 0; at < sum.length; at++) sum[at]! += directions[index]![at]!;
    sums.set(domain, sum);
  }
  return [...sums.values()].map(toUnit);
}

/** The direction of every concept, in the lexicon's order. */
export function embedConcepts(vectors: VectorSource): readonly Float32Array[] {
  const lexicon = openShippedLexicon();
  const directions =
    made.get(vectors) ??
    lexicon.readDirections?.(vectors.space) ??
    lexicon.concepts.map(({ leadingTerms }) => vectors.embed(leadingTerms));
  made.set(vectors, directions);
  return directions;
}
