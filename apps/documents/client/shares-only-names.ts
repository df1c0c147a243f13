/** Recognises a passage that is about the query's subject, but has none of the words that say what is wanted. */
import { weightOf } from '../../../protocol/text/common-words.ts';
import { stem } from '../../../protocol/text/stem.ts';

const listWords = (text: string) => text.normalize('NFKC').match(/[\p{L}\p{N}]+/gu) ?? [];

/** A name is a word that the passage never writes in lower case, so the query's own capitals do not matter. */
export function sharesOnlyNames(query: string, passage: string): boolean {
  const wanted = new Set(
    listWords(query.toLowerCase())
      .filter((word) => weightOf(word) > 0)
      .map((word) => stem(word)),
  );
  // A document's title names its subject too.
  const body = passage.replace(/^# .*/, '');
  const shared = listWords(body).filter((word) => wanted.has(stem(word.toLowerCase())));
  const sharedCount = new Set(shared.map((word) => stem(word.toLowerCase()))).size;
  return sharedCount > 0 && sharedCount < wanted.size && shared.every((word) => word !== word.toLowerCase());
}
