import { createBuiltinEmbedder } from './builtin.ts';
import { compareQuantized, quantize } from './quantize.ts';
import type { TextEmbedder } from './words.ts';

/** Texts whose vectors are kept. Judgement: all phrases of a program's agents several times over. */
const vectorsMax = 2_000;

/** How near two texts are in meaning, 0 to 1, by the built-in embedder: without a model, a network or a node. */
export function createSimilarity(
  embedder: TextEmbedder = createBuiltinEmbedder(),
): (left: string, right: string) => number {
  const vectors = new Map<string, Int8Array>();
  const vectorOf = (text: string): Int8Array => {
    const known = vectors.get(text) ?? quantize(embedder.embed(text));
    vectors.set(text, known);
    if (vectors.size > vectorsMax) vectors.delete(vectors.keys().next().value!);
    return known;
  };
  return (left, right) => Math.max(0, compareQuantized(vectorOf(left), vectorOf(right)));
}
