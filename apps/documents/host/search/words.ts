/** How text becomes terms of the full-text index. */
import { splitWords, toIndexText } from '../../../../discovery/internal.ts';
import { Database } from './database.ts';

export const tokenizer = "tokenize = 'porter unicode61 remove_diacritics 2'";

const stemsMax = 100_000;
const stems = new Map<string, string>();
let stemmer: Database | undefined;

/** The terms of each text as the full-text index has them, each between spaces. SQLite's own tokeniser finds the stems. */
export function stemAll(texts: readonly string[]): readonly string[] {
  const split = texts.map(splitWords);
  if (stems.size > stemsMax) stems.clear();
  const unknown = [...new Set(split.flatMap((words) => words.filter((word) => !stems.has(word))))];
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
    for (const word of unknown) stems.set(word, word);
    for (const { doc, stem } of rows) stems.set(unknown[doc]!, stem);
    stemmer.run("INSERT INTO words (words) VALUES ('delete-all')");
  }
  return split.map((words) => ` ${words.map((word) => stems.get(word)).join(' ')} `);
}

/** A query of the full-text index for exactly these words. */
export const toPhrase = (text: string) => `"${toIndexText(text).replaceAll(/["\0]/g, ' ')}"`;

/** `text` without the words for which `isDropped` is true. It gets each word in lower case. */
export function dropWords(text: string, isDropped: (word: string) => boolean): string {
  return toIndexText(text)
    .replaceAll(/([\p{L}\p{N}\p{M}]+)(?:['’]s\b)?/gu, (whole, word: string) =>
      isDropped(word.toLowerCase()) ? '' : whole,
    )
    .replaceAll(/\s+/g, ' ')
    .trim();
}
