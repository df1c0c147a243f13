/** Searches an agent's own stored texts by similarity to a question. */
import { type TextSimilarity, wordSimilarity } from '../../../../protocol/attention/index.ts';

/** The minimum similarity for recall. Unrelated texts stay below it with the built-in embedder. */
export const recallMin = 0.2;

/** Ranks items by semantic similarity or shared words. Words are needed because embeddings miss names and numbers. */
export function recall<Item extends { readonly text: string }>(
  question: string,
  items: readonly Item[],
  similarity: TextSimilarity,
): readonly (Item & { readonly nearness: number })[] {
  const asked = question.slice(0, 1_000);
  // Drop three-character words such as "the", which occur in any text.
  const telling = asked.replaceAll(/(?<![\p{L}\p{N}])\p{L}\p{Ll}{2}(?![\p{L}\p{N}])/gu, '');
  const nearnessOf = (text: string) => similarity(asked, text) + wordSimilarity(telling, text) / 2;
  return items
    .map((item) => ({ ...item, nearness: nearnessOf(item.text) }))
    .filter((item) => item.nearness >= recallMin)
    .sort((a, b) => b.nearness - a.nearness);
}
