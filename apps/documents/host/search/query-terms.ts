/** The terms of a query with their weights in one index. */
import {
  listQueryTerms,
  type Stemmed,
  type WeightedTerm,
  weighRarity,
} from '../../../../discovery/internal.ts';
import type { Excerpt } from '../../client/index.ts';
import type { PassageIndex } from '../passage-index.ts';
import { type Counted, countMatches } from './find-candidates.ts';
import { findNames } from './find-names.ts';
import { stemAll, toPhrase } from './words.ts';

const termsMax = 48;
/** A name in the query weighs more than other words. */
const nameWeight = 1.3;

export interface Term extends Counted, WeightedTerm {
  /** In lower case, as the query has it. */
  readonly word: string;
  readonly isName: boolean;
}

/** The terms in the order of the query. */
export function weighTerms(index: PassageIndex, query: string): readonly Term[] {
  const listed = [...listQueryTerms(query)].slice(0, termsMax);
  const texts = listed.map(([word]) => chooseSpelling(index, word));
  const counted = listed.map(([word, prior], at) => ({
    word,
    prior,
    count: countMatches(index, toPhrase(texts[at]!)),
  }));
  const stems = stemAll(texts);
  const names = stemAll(findNames(query)).map((name) => name.trim().split(' '));
  const pairs = names.flatMap((name) => name.slice(1).map((stem, at) => ` ${name[at]} ${stem} `));
  const isName = (stem: string) => names.some((name) => name.includes(stem.trim()));
  return counted.map(({ word, prior, count }, at) => ({
    word,
    count,
    match: toPhrase(texts[at]!),
    stem: stems[at]!,
    isName: isName(stems[at]!),
    namePairs: pairs.filter((pair) => pair.includes(stems[at]!)),
    weight: (isName(stems[at]!) ? nameWeight : 1) * prior * weighRarity(count, index.size),
  }));
}

/** "FY2018" is searched as "2018" if no passage has it whole, or if a file is named after that year. */
function chooseSpelling(index: PassageIndex, word: string): string {
  const year = /^\p{L}{1,2}((?:19|20)\d\d)$/u.exec(word)?.[1];
  if (year === undefined) return word;
  const isInFileName =
    index.db.count('SELECT count(*) FROM covers WHERE covers MATCH ?', `file: "${year}"`) > 0;
  return isInFileName || countMatches(index, toPhrase(word)) === 0 ? year : word;
}

export function stemPassages(excerpts: readonly Excerpt[]): readonly Stemmed[] {
  const stems = stemAll(
    excerpts.flatMap(({ file, title, parentHeadings = [], heading, text }) => [
      `${file}\n${title}`,
      [...parentHeadings, heading].join('\n'),
      text,
    ]),
  );
  return excerpts.map((_, at) => ({
    name: stems[3 * at]!,
    headings: stems[3 * at + 1]!,
    text: stems[3 * at + 2]!,
  }));
}
