/** Both ends of a link: the rare names that a passage offers, and how strongly another passage is about one of them. */
import { hasTerm, type Stemmed } from '../../../../discovery/internal.ts';
import { type Excerpt, findTitlesIn, type Lead, leadNamesMax } from '../../client/index.ts';
import type { PassageIndex } from '../passage-index.ts';
import type { Scope } from './find-candidates.ts';
import { findNames } from './find-names.ts';
import type { Term } from './query-terms.ts';
import { dropWords, stemAll, toPhrase } from './words.ts';

/** Candidates from each of the ways to look up names. */
export const linkCandidatesMax = 25;
/** A name in more passages of its owner leads nowhere in particular. */
const rareMentionsMax = 25;
/** How much a passage is about a name that is its whole title, part of a heading, or in its text. Common names decay. */
const places = {
  title: { strength: 1, ofOneWord: 0.9, decay: 0.1 },
  heading: { strength: 0.7, ofOneWord: 0.45, decay: 0.15 },
  text: { strength: 0.55, ofOneWord: 0.35, decay: 0.15 },
};
/** Counting stops here, which bounds the cost of a common name. */
const countedMax = 200;
/** The passages that show how a name is used. */
const sampledMax = 6;

/** The number of passages that mention a name. */
function countMentions({ db }: PassageIndex, name: string): number {
  return db.count(
    `SELECT count(*) FROM (SELECT 1 FROM words WHERE words MATCH ? LIMIT ${countedMax})`,
    toPhrase(name),
  );
}

/**
 * Whether a capitalised term is mostly used like "EUR" and "Store": beside a number, in a table's first row or in
 * most of its rows, or in lower case. Such a term is rare in a small folder, but it names no subject.
 */
function isLabel({ db }: PassageIndex, name: string): boolean {
  if (/\d/.test(name)) return false;
  const texts = db.column<string>(
    `SELECT text FROM passages WHERE id IN (SELECT rowid FROM words WHERE words MATCH ? LIMIT ${sampledMax})`,
    toPhrase(name),
  );
  const isOneWord = !name.includes(' ');
  const uses = texts.flatMap((text) => {
    const lines = text.split('\n');
    const rowCount = lines.filter((line) => line.includes(name) && isRow(line)).length;
    const fillsColumn = rowCount > Math.max(2, lines.length / 2);
    return lines.flatMap((line, at) =>
      [name, name.toLowerCase()].flatMap((form) =>
        findUses(line, form).map(([before, after]) => {
          const isHeader = isRow(line) && !isRow(lines[at - 1]) && isRow(lines[at + 1]);
          const isBesideNumber = /\d $/.test(before) || /^:? [-−]?\d/.test(after);
          const looksLikeLabel = fillsColumn || isBesideNumber || form !== name;
          return isHeader || (isOneWord && looksLikeLabel);
        }),
      ),
    );
  });
  return uses.filter(Boolean).length > uses.length / 2;
}

/** The characters around each use of a word. Compiling a regular expression for each name would triple a search's cost. */
function findUses(line: string, word: string): (readonly [string, string])[] {
  const parts = line.split(word);
  return parts
    .slice(1)
    .map((after, at) => [parts[at]!.slice(-2), after.slice(0, 4)] as const)
    .filter(([before, after]) => !/[\p{L}\d]$/u.test(before) && !/^[\p{L}\d]/u.test(after));
}

/** The cells of a CSV file keep their separator, which has no space after it. */
const isRow = (line = '') => /[|\t]|[^\d\s][,;]\S|[,;][^\d\s]/.test(line);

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
    .filter(({ count }) => count <= rareMentionsMax)
    .sort((a, b) => a.count - b.count)
    .values()
    .map(({ name }) => name)
    .filter((name) => !isLabel(index, name))
    .take(leadNamesMax)
    .toArray();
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
         WHERE covers MATCH ?1 AND (?2 IS NULL OR +rowid IN (SELECT value FROM json_each(?2))) ORDER BY rank LIMIT ${linkCandidatesMax}`,
        `{file title}: (${match})`,
        scope === undefined ? null : JSON.stringify(scope),
      ),
    findBest(excerpt: Excerpt, passage: Stemmed) {
      const strengths = names
        .filter((name) => hasTerm(passage, name))
        .map(({ name, stem, count, isTitle }) => {
          const isInHeading = passage.headings.includes(stem) || passage.name.includes(stem);
          let place = places.text;
          if (isInHeading) place = isTitle(excerpt) ? places.title : places.heading;
          const strength = /[ \d]/.test(name) ? place.strength : place.ofOneWord;
          return { name, strength: strength / (1 + place.decay * Math.log(count)) };
        });
      return strengths.sort((a, b) => b.strength - a.strength)[0];
    },
  };
}
