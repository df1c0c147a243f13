/** The embedder of every node: the lexicon's vector, and behind it the sum of the words' vectors from the table. */
import { type BuiltinEmbedder, builtinSettings } from './builtin.ts';
import { drawSigns, hashText } from './hash.ts';
import { addLayer, wordsSpace } from './layers.ts';
import { phraseScopes } from './negation.ts';
import { discountSettings } from './setting.ts';
import { clauseMark, tokenize } from './tokenize.ts';
import { weightOf } from './vocabulary.ts';
import { type WordTable, wordDimensions } from './word-table.ts';

export interface TextEmbedder {
  readonly space: string;
  readonly dimensions: number;
  /** A unit vector; all zeros for a text without a word. */
  embed(text: string): Float32Array;
}

/** Different words of a text that are looked up: an unknown one costs some hundred searches. Judgement: two pages. */
const wordsMax = 400;

export function createWordsEmbedder(builtin: BuiltinEmbedder, table: WordTable): TextEmbedder {
  return {
    space: wordsSpace,
    dimensions: builtin.dimensions + wordDimensions,
    embed: (text) => addLayer(builtin.embed(text), sumWords(text, table), 1 - weighLexicon(builtin, text)),
  };
}

/**
 * The lexicon counts as far as it knows the text. In a trade that it was not written for it meets a word or two by
 * chance, and would lead away from what the table finds. The numbers were chosen on the sets for tuning.
 */
function weighLexicon(builtin: BuiltinEmbedder, text: string): number {
  const strength = Math.sqrt(builtin.explain(text).reduce((sum, { weight }) => sum + weight * weight, 0));
  return Math.min(0.4, Math.max(0.05, 0.12 * strength));
}

/** What the text rules out counts against it, as in the lexicon's layer; a word said four times counts twice. */
export function sumWords(text: string, table: WordTable): Float32Array {
  // "Wi-fi" and "e-mail" are one word each.
  const tokens = tokenize(text.replace(/\b(wi|hi|e|co|re)[-‑](?=[a-z])/gi, '$1'));
  const factors = phraseScopes(tokens, builtinSettings.negated);
  discountSettings(tokens, factors, builtinSettings.ownSetting);
  const counts = new Map<string, number>();
  for (const [at, word] of tokens.entries())
    if (counts.size < wordsMax && weightOf(word) > 0)
      counts.set(word, (counts.get(word) ?? 0) + factors[at]!);
  const sum = new Float32Array(wordDimensions);
  for (const [word, count] of counts) {
    const vector = table(word) ?? drawWord(word, table);
    if (vector === undefined) continue;
    const weight = (count > 1 ? Math.sqrt(count) : count) * Math.sqrt(weightOf(word));
    for (let at = 0; at < wordDimensions; at++) sum[at]! += weight * vector[at]!;
  }
  return sum;
}

/** Jargon and names that the table lacks ("VPN") get a direction by their letters, so that they meet themselves. */
function drawWord(word: string, table: WordTable): Float32Array | undefined {
  if (!/^\p{L}../u.test(word)) return undefined;
  const signs = drawSigns(hashText(word.replace(/(?<=...)s$/, ''), 1), wordDimensions);
  // It weighs as much as a telling word: that word's numbers, with signs by lot.
  return table('router')?.map((value, at) => value * signs[at]!);
}

/** Words that are not mere grammar. */
export function countTellingWords(text: string): number {
  return tokenize(text).filter((word) => word !== clauseMark && weightOf(word) > 0).length;
}
