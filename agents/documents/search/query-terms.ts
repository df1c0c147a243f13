/** The terms of a query with their weights in one index, and how well a passage matches them. */
import type { Excerpt } from '../../../client/documents/index.ts';
import type { PassageIndex } from '../passage-index.ts';
import { type Counted, countMatches } from './find-candidates.ts';
import { listQueryTerms, stemAll, toPhrase } from './words.ts';

const termsMax = 48;
export const Q = { once: 1, heading: 1, pair: 0.1, len: 0 };

export interface Term extends Counted {
  /** In lower case, as the query has it. */
  readonly word: string;
  /** Between spaces. */
  readonly stem: string;
  /** Its inverse document frequency. A term that this owner lacks weighs most. */
  readonly weight: number;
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
  const count = (word: string, prior: number) => ({
    word,
    prior,
    count: countMatches(index, toPhrase(word)),
  });
  const counted = [...listQueryTerms(query)].slice(0, termsMax).flatMap(([word, prior]) => {
    const whole = count(word, prior);
    // "FY2018" finds "2018". A code such as "B12" stays whole: its number alone means something else.
    const year = whole.count === 0 ? /^\p{L}{1,2}((?:19|20)\d\d)$/u.exec(word)?.[1] : undefined;
    return year === undefined ? whole : { ...count(year, prior), word, text: year };
  });
  const texts = counted.map((one) => ('text' in one ? String(one.text) : one.word));
  const stems = stemAll(texts);
  return counted.map(({ word, prior, count }, at) => ({
    word,
    count,
    match: toPhrase(texts[at]!),
    stem: stems[at]!,
    weight: prior * Math.log(1 + (index.size + 1) / (count + 0.5)),
  }));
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
 * A term counts fully in a heading, next to its neighbour in the query, or when it is repeated.
 */
export function measureCoverage(passage: Stemmed, terms: readonly Term[]): number {
  const { name, headings, text } = passage;
  const isPair = (a?: Term, b?: Term) =>
    a !== undefined && b !== undefined && text.includes(a.stem + b.stem.slice(1));
  let [covered, total] = [0, 0];
  for (const [at, term] of terms.entries()) {
    const { stem, weight } = term;
    total += weight;
    if (headings.includes(stem) || name.includes(stem)) covered += weight * Q.heading;
    else if (text.includes(stem)) {
      const isStrong = isPair(terms[at - 1], term) || isPair(term, terms[at + 1]);
      const isRepeated = text.indexOf(stem) !== text.lastIndexOf(stem);
      const once = 1 - (1 - Q.once) * Math.min(1, text.length / 300);
      covered += weight * Math.min(1, once + (isStrong ? Q.pair : 0) + (isRepeated ? Q.len : 0));
    }
  }
  return total === 0 ? 0 : covered / total;
}
