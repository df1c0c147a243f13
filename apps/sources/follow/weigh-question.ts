/** One measure for passages and records: the share of the question that a text covers. */
import { weightOf } from '../../../protocol/text/common-words.ts';
import { stem } from '../../../protocol/text/stem.ts';

/** A word in this many texts says next to nothing. */
const commonCount = 200;
/** A longer text has more words by chance, and loses slightly. */
const length = { wordsMax: 25, penalty: 0.12 } as const;

const listWords = (text: string) => text.toLowerCase().match(/\p{sc=Han}|[\p{L}\p{M}\d]+/gu) ?? [];

/** A word also counts inside a name such as `readTimeout`. */
function listStems(text: string): ReadonlySet<string> {
  const split = text.replaceAll(/(?<=[A-Za-z])(?=[A-Z][a-z])/g, ' ');
  return new Set([...new Set(listWords(`${text} ${split}`))].map((word) => stem(word)));
}

/** A word weighs less the more of `texts` have it. They must be open, because the weights shape open answers. */
export function weighQuestion(question: string, texts: readonly string[]) {
  const all = texts.map(listStems);
  const terms = [...new Set(listWords(question))]
    .filter((word) => weightOf(word) > 0)
    .map((word) => {
      const root = stem(word);
      const count = all.filter((stems) => stems.has(root)).length;
      const rarity = Math.log(1 + commonCount / Math.max(1, count));
      return { word, root, count, weight: Math.sqrt(weightOf(word)) * rarity };
    });
  const sum = (some: typeof terms) => some.reduce((total, { weight }) => total + weight, 0);

  return {
    /** The uncommon words that none of the texts has. */
    unmatched: terms.filter(({ word, count }) => count === 0 && weightOf(word) === 1).map(({ word }) => word),
    /** From 0 to 1. */
    cover(text: string): number {
      const stems = listStems(text);
      const share = sum(terms.filter(({ root }) => stems.has(root))) / (sum(terms) || 1);
      return share / (1 + length.penalty * Math.log(Math.max(1, stems.size / length.wordsMax)));
    },
  };
}
