/**
 * Turns texts into vectors.
 *
 * Everything here runs offline, in Node and in a browser, and gives the same bits everywhere.
 *
 *     const embedder = createBuiltinEmbedder();
 *     const similarity = compareQuantized(
 *       quantize(embedder.embed('book travel to NYC')),
 *       quantize(embedder.embed('Finds cheap flights and airfares')),
 *     );
 */

export { weightOf } from '../../protocol/text/common-words.ts';
export { type BuiltinEmbedder, builtinDimensions, createBuiltinEmbedder } from './builtin.ts';
export {
  addSentence,
  mixExamples,
  multilingualSpace,
  sentenceDimensions,
  sentenceSpace,
  wordsSpace,
} from './layers.ts';
export { compareQuantized, quantize, quantizeDense } from './quantize.ts';
export { createSimilarity } from './similarity.ts';
export { readWordTable, type WordTable } from './word-table.ts';
export { countContentWords, createWordsEmbedder, sumWords, type TextEmbedder } from './words.ts';
