import { BoundedMap } from '../../protocol/collections/bounded.ts';
import { createBuiltinEmbedder } from './builtin.ts';
import { compareQuantized, quantize } from './quantize.ts';
import type { TextEmbedder } from './words.ts';

/** Size of the vector cache: several times the number of phrases that a program's agents use. */
const vectorsMax = 2_000;

/** Creates a function for the semantic similarity of two texts (0 to 1), using the built-in embedder offline. */
export function createSimilarity(
  embedder: TextEmbedder = createBuiltinEmbedder(),
): (left: string, right: string) => number {
  const vectors = new BoundedMap<string, Int8Array>(vectorsMax);
  const vectorOf = (text: string): Int8Array => {
    const known = vectors.get(text) ?? quantize(embedder.embed(text));
    vectors.set(text, known);
    return known;
  };
  return (left, right) => Math.max(0, compareQuantized(vectorOf(left), vectorOf(right)));
}
