/** The embedder of every node: the lexicon's vector, and behind it the sum of the words' vectors from the table. */

import { weightOf } from '../../protocol/text/common-words.ts';
import { type BuiltinEmbedder, builtinSettings } from './builtin.ts';
import { drawSigns, hashText } from './hash.ts';
import { addLayer, wordsSpace } from './layers.ts';
import { phraseScopes } from './negation.ts';
import { discountSettings } from './setting.ts';
import { clauseMark, tokenize } from './tokenize.ts';
import { type WordTable, wordDimensions } from './word-table.ts';

export interface TextEmbedder {
  readonly space: string;
  readonly dimensions: number;
  /** A unit vector; all zeros for a text without a word. */
  embed(text: string): Float32Array;
}

/**
 * The maximum number of distinct words looked up per text, about two pages. An unknown word costs a few hundred
 * searches.
 */
const wordsMax = 400;

export function createWordsEmbedder(builtin: BuiltinEmbedder, table: WordTable): TextEmbedder {
  return {
    space: wordsSpace,
    dimensions: builtin.dimensions + wordDimensions,
    embed: (text) => addLayer(builtin.embed(text), sumWords(text, table), 1 - weighLexicon(builtin, text)),
  };
}

/**
 * Weights the lexicon layer by how well the lexicon covers the text. In an unfamiliar domain it matches only a few
 * words by chance, and would mislead. The constants were chosen on the tuning sets.
 */
function weighLexicon(builtin: BuiltinEmbedder, text: string): number {
  const strength = Math.sqrt(builtin.explain(text).reduce((sum, { weight }) => sum + weight * weight, 0));
  return Math.min(0.4, Math.max(0.05, 0.12 * strength));
}

/** Sums the word vectors. Negated words count negatively, and a word that occurs four times counts twice. */
export function sumWords(text: string, table: WordTable): Float32Array {
  // "Wi-fi" and "e-mail" are one word each.
  const tokens = tokenize(text.replace(/\b(wi|hi|e|co|re)[-‑](?=[a-z])/gi, '$1'));
  const factors = phraseScopes(tokens, builtinSettings.negated);
  discountSettings(tokens, factors, builtinSettings.ownSetting);
  const counts = new Map<string, number>();
  for (const [at, word] of tokens.entries()) {
    if (counts.size < wordsMax && weightOf(word) > 0) {
      counts.set(word, (counts.get(word) ?? 0) + factors[at]!);
    }
  }
  const sum = new Float32Array(wordDimensions);
  for (const [word, count] of counts) {
    const vector = table(word) ?? drawWord(word, table);
    if (vector === undefined) continue;
    const dampedCount = count > 1 ? Math.sqrt(count) : count;
    const weight = dampedCount * Math.sqrt(weightOf(word));
    for (let at = 0; at < wordDimensions; at++) sum[at]! += weight * vector[at]!;
  }
  return sum;
}

/** Derives a vector from the spelling of a term that the table lacks ("VPN"), so that it at least matches itself. */
function drawWord(word: string, table: WordTable): Float32Array | undefined {
  if (!/^\p{L}../u.test(word)) return undefined;
  const signs = drawSigns(hashText(word.replace(/(?<=...)s$/, ''), 1), wordDimensions);
  // Use the magnitudes of a typical informative word, with pseudo-random signs.
  return table('router')?.map((value, at) => value * signs[at]!);
}

/** Counts the content words of a text. */
export function countContentWords(text: string): number {
  return tokenize(text).filter((word) => word !== clauseMark && weightOf(word) > 0).length;
}
