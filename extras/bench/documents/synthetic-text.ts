/** Seeded text of English words with Zipf's distribution, for sizes that no public sample has. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const vocabularyFile = new URL('../../../discovery/embed/table/synonyms.txt', import.meta.url);
const paragraphWords = 80;
const fileParagraphs = 50;

/** Writes Markdown files with `count` paragraphs into `folder`. Returns each paragraph with its file. */
export function writeSyntheticFolder(
  folder: string,
  count: number,
  seed = 1,
): { file: string; text: string }[] {
  const vocabulary = [...new Set(readFileSync(vocabularyFile, 'utf8').match(/[a-z]{4,}/g))];
  let state = seed;
  const random = () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state / 2 ** 32;
  };
  const word = () =>
    vocabulary[(Math.floor(vocabulary.length ** random()) * 7_919 + seed * 997) % vocabulary.length];
  // Each name occurs in about four paragraphs, so that a second search has links to follow.
  const capitalise = (at: number) =>
    vocabulary[at % vocabulary.length]!.replace(/^./, (first) => first.toUpperCase());
  const nameOf = (at: number) => `${capitalise(at * 31 + seed)} ${capitalise(Math.floor(at / 97) + seed)}`;
  const names = () => [0, 1, 2].map(() => nameOf(Math.floor(random() * count * 0.75))).join(', ');
  const paragraphs = Array.from({ length: count }, (_, at) => ({
    file: `${Math.floor(at / fileParagraphs)}.md`,
    text: `${Array.from({ length: paragraphWords }, word).join(' ')} by ${names()}.`,
  }));
  mkdirSync(folder, { recursive: true });
  for (const [file, own] of Map.groupBy(paragraphs, (one) => one.file))
    writeFileSync(join(folder, file), own.map(({ text }) => text).join('\n\n'));
  return paragraphs;
}

/** Ten words from the middle of a paragraph. */
export const queryFor = (text: string) => text.split(' ').slice(20, 30).join(' ');
