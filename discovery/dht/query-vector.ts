/**
 * The wire encoding of a query vector. `vector` has only the lexicon embedding, and the other
 * embeddings follow the bucket name.
 */
import type { IndexMessageOf } from '../index-messages.ts';
import { readVector, writeVector } from '../vector-annex.ts';
import { commonOf, type VectorSource } from '../vector-source.ts';

type Asked = Pick<IndexMessageOf<'query'>, 'buckets' | 'space' | 'vector'>;

/** The marker that precedes the extra layers and identifies them: `embed/layers.ts` as of `words-2` and `minilm-1`. */
const layersMark = 'layers-1';

export function writeQueryVector(vectors: VectorSource, bucket: string, vector: Int8Array): Asked {
  const { space, dimensions } = commonOf(vectors);
  const layers = writeVector(vector.subarray(dimensions)).match(/.{1,64}/g);
  return {
    buckets: layers === null ? [bucket] : [bucket, layersMark, ...layers],
    space,
    vector: writeVector(vector.subarray(0, dimensions)),
  };
}

/** `undefined` for a vector of another space. */
export function readQueryVector(vectors: VectorSource, asked: Asked): Int8Array | undefined {
  const { space, dimensions } = commonOf(vectors);
  const first = readVector(asked.vector);
  if (asked.space !== space || first?.length !== dimensions) return undefined;
  const rest = asked.buckets[1] === layersMark ? readVector(asked.buckets.slice(2).join('')) : undefined;
  return rest === undefined ? first : Int8Array.of(...first, ...rest);
}
