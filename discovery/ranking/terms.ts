/** How a text becomes the terms of a search by words. */
import { weightOf } from '../embed/index.ts';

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

/** All words of a text, in lower case. */
export function splitWords(text: string): readonly string[] {
  return toIndexText(text).toLowerCase().match(word) ?? [];
}

/** The inverse document frequency of a term that `count` of `size` texts have. */
export function weighRarity(count: number, size: number): number {
  return Math.log(1 + (size + 1) / (count + 0.5));
}
