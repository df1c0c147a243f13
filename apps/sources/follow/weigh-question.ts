/** One measure for passages and records: the share of the question that a text covers. */
import { weightOf } from '../../../protocol/text/common-words.ts';
import { stem } from '../../../protocol/text/stem.ts';

/** A word in this many texts says next to nothing. */
const commonCount = 200;
/** A longer text has more words by chance, and loses slightly. */
const length = { wordsMax: 25, penalty: 0.12 } as const;
/** About one sentence. */
const closeWordsMax = 15;

const listWords = (text: string) => text.toLowerCase().match(/\p{sc=Han}|[\p{L}\p{M}\d]+/gu) ?? [];

/** A number of three digits, such as an HTTP status, is too short for a lookup. It counts like a rare word instead. */
const weighWord = (word: string) => (/^\d{3}$/.test(word) ? 1 : weightOf(word));

/** A word also counts inside a name such as `readTimeout`. */
function readStems(text: string): ReadonlySet<string> {
  // `retryCount` becomes `retry Count`.
  const split = text.replaceAll(/(?<=[A-Za-z])(?=[A-Z][a-z])/g, ' ');
  return new Set([...new Set(listWords(`${text} ${split}`))].map((word) => stem(word)));
}

/**
 * A word weighs less the more of `texts` contain it. The texts must be open, because the weights shape open
 * answers.
 */
export function weighQuestion(question: string, texts: readonly string[]) {
  const known = new Map<string, ReadonlySet<string>>();
  function listStems(text: string): ReadonlySet<string> {
    if (!known.has(text)) known.set(text, readStems(text));
    return known.get(text)!;
  }

  const all = texts.map(listStems);
  const terms = [...new Set(listWords(question))]
    .filter((word) => weighWord(word) > 0)
    .map((word) => {
      const root = stem(word);
      const count = all.filter((stems) => stems.has(root)).length;
      const rarity = Math.log(1 + commonCount / Math.max(1, count));
      return { word, root, count, weight: Math.sqrt(weighWord(word)) * rarity };
    });
  const sum = (some: typeof terms) => some.reduce((total, { weight }) => total + weight, 0);

  function listMatches(text: string) {
    const stems = listStems(text);
    return terms.filter(({ root }) => stems.has(root));
  }

  /** From 0 to 1. */
  function cover(text: string): number {
    const share = sum(listMatches(text)) / (sum(terms) || 1);
    return share / (1 + length.penalty * Math.log(Math.max(1, listStems(text).size / length.wordsMax)));
  }

  return {
    /** The uncommon words that none of the texts has. */
    unmatched: terms.filter(({ word, count }) => count === 0 && weightOf(word) === 1).map(({ word }) => word),
    cover,
    /** Like `cover`, but words count half unless they stand together. A long text has scattered words by chance. */
    coverClosely(text: string): number {
      const words = text.split(/\s+/).map(listMatches);
      const sums = words.map((own, at) =>
        own.length === 0 ? 0 : sum([...new Set(words.slice(at, at + closeWordsMax).flat())]),
      );
      return (cover(text) * (1 + Math.max(...sums) / (sum(listMatches(text)) || 1))) / 2;
    },
    listShared: (text: string) => listMatches(text).map(({ word }) => word),
    /** One word of a longer question names only its subject. */
    hasOnlySubject: (text: string) => terms.length > 1 && listMatches(text).length < 2,
  };
}
