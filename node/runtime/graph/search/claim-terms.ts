/** The words of claims and queries, and the claims that a query's words nominate. */
import {
  listQueryTerms,
  splitWords,
  type WeightedTerm,
  weighRarity,
} from '../../../../discovery/ranking/index.ts';
import { stem } from '../../../../protocol/text/stem.ts';
import type { TextIndex } from './text-index.ts';

const termsMax = 48;
/** The latest texts that one term nominates. The frequency of a commoner term is estimated from them. */
const postingsMax = 1_000;
const stemsMax = 20_000;
const stems = new Map<string, string>();

export interface ClaimTerm extends WeightedTerm {
  readonly words: readonly string[];
  readonly numbers: readonly number[];
  /** The term has a digit, like a serial number, and some claim contains it. */
  readonly isIdentifier: boolean;
}

export function stemWords(text: string): string[] {
  if (stems.size > stemsMax) stems.clear();

  return splitWords(text).map((word) => {
    const known = stems.get(word);
    if (known !== undefined) return known;

    const root = stem(word.normalize('NFD').replaceAll(/[\u0300-\u036f]/g, ''));
    stems.set(word, root);
    return root;
  });
}

/** The distinct words under which a text is indexed. */
export const indexWords = (text: string) => [...new Set(stemWords(text))];

export function weighTerms(texts: TextIndex, size: number, query: string): readonly ClaimTerm[] {
  return [...listQueryTerms(query)].slice(0, termsMax).map(([term, prior]) => {
    const words = stemWords(term);
    const numbers = texts.find(words, postingsMax);
    const span = texts.lastNumber - (numbers.at(-1) ?? 0) + 1;
    const count = numbers.length < postingsMax ? numbers.length : postingsMax * Math.max(1, size / span);
    const isIdentifier = count > 0 && /\d/.test(term);
    return {
      stem: ` ${words.join(' ')} `,
      weight: prior * weighRarity(count, size),
      namePairs: [],
      words,
      numbers,
      isIdentifier,
    };
  });
}

/** The texts that have any term, sorted by their total weight, the highest first. */
export function orderByWords(texts: TextIndex, terms: readonly ClaimTerm[]): number[] {
  const weights = new Map<number, number>();
  for (const { numbers, weight } of terms) {
    for (const number of numbers) weights.set(number, (weights.get(number) ?? 0) + weight);
  }

  // An old text may be the only one that has all of several common terms.
  const present = terms.filter(({ numbers }) => numbers.length > 0);
  if (present.length > 1 && present.some(({ numbers }) => numbers.length === postingsMax)) {
    const total = present.reduce((sum, { weight }) => sum + weight, 0);
    for (const number of texts.find(
      present.flatMap(({ words }) => words),
      postingsMax,
    )) {
      weights.set(number, total);
    }
  }

  return [...weights].sort((a, b) => b[1] - a[1] || b[0] - a[0]).map(([number]) => number);
}
