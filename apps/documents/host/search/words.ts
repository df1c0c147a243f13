/** How text becomes terms of the full-text index. */
import { weightOf } from '../../../../discovery/internal.ts';
import { Database } from './database.ts';

export const tokenizer = "tokenize = 'porter unicode61 remove_diacritics 2'";

const unspaced = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}]/gu;
const word = /[\p{L}\p{N}\p{M}]+/gu;

/** SQLite's tokeniser splits at spaces only, so scripts without spaces are indexed character by character. */
export function toIndexText(text: string): string {
  return /^[\t-~]*$/.test(text) ? text : text.normalize('NFKC').replaceAll(unspaced, ' $& ');
}

/** The distinct content words of a text, with their weight in English. Scripts without spaces give pairs of characters. */
export function listTerms(text: string): ReadonlyMap<string, number> {
  const terms = new Map<string, number>();
  let previous = '';
  for (const [term] of toIndexText(text).toLowerCase().matchAll(word)) {
    const isUnspaced = term.search(unspaced) === 0;
    if (isUnspaced && previous !== '') terms.set(`${previous} ${term}`, 0.5);
    else if (isUnspaced) terms.set(term, 0.2);
    // A number identifies a clause, an invoice or a year as well as a name does.
    else terms.set(term, /^\d{2,}$/.test(term) ? 1 : weightOf(term));
    previous = isUnspaced ? term : '';
  }
  const content = [...terms].filter(([, weight]) => weight > 0);
  return new Map(content.length > 0 ? content : [...terms].map(([term]) => [term, 1]));
}

/** The terms of a query. Text after its last question mark is usually about the form of the answer, and weighs less. */
export function listQueryTerms(query: string): ReadonlyMap<string, number> {
  const end = Math.max(...[...'?？؟'].map((mark) => query.lastIndexOf(mark)));
  if (end < 0) return listTerms(query);
  const asked = listTerms(query.slice(0, end));
  return new Map(
    [...listTerms(query)].map(([term, weight]) => [term, asked.has(term) ? weight : weight / 4]),
  );
}

const stemsMax = 100_000;
const stems = new Map<string, string>();
let stemmer: Database | undefined;

/** The terms of each text as the full-text index has them, each between spaces. SQLite's own tokeniser finds the stems. */
export function stemAll(texts: readonly string[]): readonly string[] {
  const split = texts.map((text) => toIndexText(text).toLowerCase().match(word) ?? []);
  if (stems.size > stemsMax) stems.clear();
  const unknown = [...new Set(split.flatMap((words) => words.filter((one) => !stems.has(one))))];
  if (unknown.length > 0) {
    stemmer ??= new Database(
      ':memory:',
      `CREATE VIRTUAL TABLE words USING fts5(text, content = '', ${tokenizer});
       CREATE VIRTUAL TABLE stems USING fts5vocab(words, instance);`,
    );
    stemmer.run(
      'INSERT INTO words (rowid, text) SELECT key, value FROM json_each(?)',
      JSON.stringify(unknown),
    );
    const rows = stemmer.all<{ doc: number; stem: string }>(
      "SELECT doc, group_concat(term, ' ' ORDER BY offset) AS stem FROM stems GROUP BY doc",
    );
    for (const one of unknown) stems.set(one, one);
    for (const { doc, stem } of rows) stems.set(unknown[doc]!, stem);
    stemmer.run("INSERT INTO words (words) VALUES ('delete-all')");
  }
  return split.map((words) => ` ${words.map((one) => stems.get(one)).join(' ')} `);
}

/** A query of the full-text index for exactly these words. */
export const toPhrase = (text: string) => `"${toIndexText(text).replaceAll(/["\0]/g, ' ')}"`;

/** `text` without the words for which `isDropped` is true. It gets each word in lower case. */
export function dropWords(text: string, isDropped: (word: string) => boolean): string {
  return toIndexText(text)
    .replaceAll(/([\p{L}\p{N}\p{M}]+)(?:['’]s\b)?/gu, (whole, one: string) =>
      isDropped(one.toLowerCase()) ? '' : whole,
    )
    .replaceAll(/\s+/g, ' ')
    .trim();
}
