/** Both ends of a link: the rare names that a passage offers, and how strongly another passage is about one of them. */
import { type Excerpt, findTitlesIn, type Lead, leadNamesMax } from '../../../client/documents/index.ts';
import type { PassageIndex } from '../passage-index.ts';
import type { Scope } from './find-candidates.ts';
import { findNames } from './find-names.ts';
import { hasTerm, type Stemmed, type Term } from './query-terms.ts';
import { dropWords, stemAll, toPhrase } from './words.ts';

export const N = { common: 25, text: 0.55, head: 0.7, single: 0.8, rare: 0.15, title1: 0.9 };
/** Counting stops here, which bounds the cost of a common name. */
const countedMax = 200;

/** The number of documents that mention a name, or of passages if they are few. */
function countMentions({ db }: PassageIndex, name: string): number {
  return db.count(
    `SELECT count(*) FROM (SELECT 1 FROM words WHERE words MATCH ? LIMIT ${countedMax})`,
    toPhrase(name),
  );
}

/** @param asked `known` holds the names that need no search */
export function findLead(
  index: PassageIndex,
  { text }: Excerpt,
  stems: Stemmed,
  asked: { readonly query: string; readonly known: string; readonly terms: readonly Term[] },
): Lead | undefined {
  const all = [...new Set(findNames(text))];
  const [known, ...stemmed] = stemAll([asked.known, ...all]);
  const names = all
    .filter((_, at) => !known!.includes(stemmed[at]!))
    .slice(0, 4 * leadNamesMax)
    .map((name) => ({ name, count: countMentions(index, name) }))
    .filter(({ count }) => count <= N.common)
    .sort((a, b) => a.count - b.count)
    .slice(0, leadNamesMax)
    .map(({ name }) => name);
  if (names.length === 0) return undefined;
  const covered = new Set(asked.terms.filter((term) => hasTerm(stems, term)).map(({ word }) => word));
  const isCovered = asked.terms.every(({ word }) => covered.has(word));
  return {
    names,
    rest: isCovered ? '' : dropWords(asked.query, (word) => covered.has(word)).slice(0, 2_000),
  };
}

/** The names of a second search, as far as this index has them. */
export function weighNames(index: PassageIndex, given: readonly string[]) {
  const stems = stemAll(given);
  const names = given
    .map((name, at) => ({
      name,
      stem: stems[at]!,
      count: countMentions(index, name),
      isTitle: findTitlesIn(name),
    }))
    .filter(({ count }) => count > 0 && count < countedMax);
  const match = names.map(({ name }) => toPhrase(name)).join(' OR ');
  return {
    match,
    /** The first passage of each document that has one of the names in its title. */
    listTitled: (scope: Scope) =>
      index.db.column<number>(
        `SELECT (SELECT min(id) FROM passages WHERE document = covers.rowid AND vector NOT NULL) FROM covers
         WHERE covers MATCH ?1 AND (?2 IS NULL OR +rowid IN (SELECT value FROM json_each(?2))) ORDER BY rank LIMIT 25`,
        `name: (${match})`,
        scope === undefined ? null : JSON.stringify(scope),
      ),
    findBest(excerpt: Excerpt, passage: Stemmed) {
      const strengths = names
        .filter((name) => hasTerm(passage, name))
        .map(({ name, stem, count, isTitle }) => {
          const isHeading = passage.headings.includes(stem) || passage.name.includes(stem);
          const isSingle = !/[ \d]/.test(name);
          if (isHeading && isTitle(excerpt)) return { name, strength: isSingle ? N.title1 : 1 };
          const place = isHeading ? N.head : N.text;
          return { name, strength: (place * (isSingle ? N.single : 1)) / (1 + N.rare * Math.log(count)) };
        });
      return strengths.sort((a, b) => b.strength - a.strength)[0];
    },
  };
}
