/**
 * A text's vector has up to three layers, one behind the other. Two vectors are compared over the layers that both
 * have, so nodes with and without the model, and of the last release, understand each other.
 *
 *   builtin-1   lexicon 256
 *   words-2     lexicon 256 │ word table 256
 *   minilm-1    lexicon 256 │ word table 256 │ sentence model 384
 *
 * The cosine of such vectors is a weighted sum of the layers' cosines.
 */
import { quantizeDense } from './quantize.ts';

export const wordsSpace = 'words-2';
/** all-MiniLM-L6-v2, mean of its tokens. An annex of this space carries the third layer alone. */
export const sentenceSpace = 'minilm-1';
/** paraphrase-multilingual-MiniLM-L12-v2, mean of its tokens. It is not blended with the English layers. */
export const multilingualSpace = 'multilingual-1';
export const sentenceDimensions = 384;

/**
 * The weight of the embedding model relative to the lexicon and word layers. Chosen on the tuning sets; see
 * docs/semantic-search.md.
 */
const sentenceShare = 0.6;
/** The same for a capability with examples, which the model generalises from and the word layers do not. */
const exampleSentenceShare = 0.9;
/** The weight of the examples' mean vector relative to the description. */
const examplesShare = 0.55;

/**
 * Appends a layer to a vector and returns a unit vector in which the layer has `share` of the squared length. If one
 * part is zero, the other gets all of it.
 */
export function addLayer(before: ArrayLike<number>, added: ArrayLike<number>, share: number): Float32Array {
  const first = squaresOf(before);
  const second = squaresOf(added);
  const firstShare = second === 0 ? 1 : 1 - share;
  const firstScale = first === 0 ? 0 : Math.sqrt(firstShare / first);
  const secondShare = first === 0 ? 1 : share;
  const secondScale = second === 0 ? 0 : Math.sqrt(secondShare / second);
  const vector = new Float32Array(before.length + added.length);
  for (let at = 0; at < before.length; at++) vector[at] = before[at]! * firstScale;
  for (let at = 0; at < added.length; at++) vector[before.length + at] = added[at]! * secondScale;
  return vector;
}

/** Combines all three layers into one vector with one byte per dimension. */
export function addSentence(
  words: Float32Array,
  sentence: ArrayLike<number>,
  hasExamples = false,
): Int8Array {
  return quantizeDense(addLayer(words, sentence, hasExamples ? exampleSentenceShare : sentenceShare));
}

/** A unit vector between a description and the mean of its examples. Appending them to the text ranks worse. */
export function mixExamples(
  description: ArrayLike<number>,
  examples: readonly ArrayLike<number>[],
): Float32Array {
  const mean = new Float32Array(description.length);
  for (const example of examples) addScaled(mean, example, 1);
  const mixed = addScaled(new Float32Array(mean.length), description, 1 - examplesShare);
  return addScaled(new Float32Array(mean.length), addScaled(mixed, mean, examplesShare), 1);
}

/** Adds the direction of `vector`, at the given length. */
function addScaled(sum: Float32Array, vector: ArrayLike<number>, length: number): Float32Array {
  const scale = length / (Math.sqrt(squaresOf(vector)) || 1);
  for (let at = 0; at < sum.length; at++) sum[at]! += vector[at]! * scale;
  return sum;
}

function squaresOf(vector: ArrayLike<number>): number {
  let squares = 0;
  for (let at = 0; at < vector.length; at++) squares += vector[at]! * vector[at]!;
  return squares;
}
