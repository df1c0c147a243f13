/** The terms of a query with their weights in one index, and how well a passage matches them. */
import type { Excerpt } from '../../client/index.ts';
import type { PassageIndex } from '../passage-index.ts';
import { type Counted, countMatches } from './find-candidates.ts';
import { findNames } from './find-names.ts';
import { listQueryTerms, stemAll, toPhrase } from './words.ts';

const termsMax = 48;
/** A name in the query weighs more than other words, but its words count less where they stand apart. */
const nameWeights = { inQuery: 1.3, apart: 0.6 };
/** A single mention loses up to this share of its weight, as a passage grows from one length to the other. */
const passingMention = { loss: 0.2, fromChars: 100, toChars: 600 };

export interface Term extends Counted {
  /** In lower case, as the query has it. */
  readonly word: string;
  /** Between spaces. */
  readonly stem: string;
  /** Its inverse document frequency. A term that this owner lacks weighs most. */
  readonly weight: number;
  readonly isName: boolean;
  /** The stems of this term with its neighbours, if it is part of a longer name such as "Corey Taylor". */
  readonly namePairs: readonly string[];
}

/** A passage as stems. */
export interface Stemmed {
  /** Its file's name and title. */
  readonly name: string;
  readonly headings: string;
  readonly text: string;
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
    weight:
      (isName(stems[at]!) ? nameWeights.inQuery : 1) * prior * Math.log(1 + (index.size + 1) / (count + 0.5)),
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

export const hasTerm = ({ name, headings, text }: Stemmed, { stem }: Pick<Term, 'stem'>) =>
  text.includes(stem) || headings.includes(stem) || name.includes(stem);

/**
 * The weighted share of the terms that a passage has, from 0 to 1. Unlike BM25, it can be compared between owners.
 * A term counts fully in a title or heading, or when it is repeated.
 */
export function measureCoverage(passage: Stemmed, terms: readonly Term[]): number {
  const { name, headings, text } = passage;
  let [covered, total] = [0, 0];
  const { loss, fromChars, toChars } = passingMention;
  const once = 1 - loss * Math.max(0, Math.min(1, (text.length - fromChars) / (toChars - fromChars)));
  for (const term of terms) {
    const { stem, weight, namePairs } = term;
    total += weight;
    if (!hasTerm(passage, term)) continue;
    const isApart = namePairs.length > 0 && !namePairs.some((pair) => hasTerm(passage, { stem: pair }));
    const isStrong =
      headings.includes(stem) || name.includes(stem) || text.indexOf(stem) !== text.lastIndexOf(stem);
    covered += weight * (isApart ? nameWeights.apart : 1) * (isStrong ? 1 : once);
  }
  return total === 0 ? 0 : covered / total;
}
