/** Compares the text that our readers find in a folder of documents with that of independent readers. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { extractDocument } from '../../../apps/documents/host/extract/extract-document.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { atLeast, atMost, type BenchReport, cpuSeconds, describeMachine, round } from '../report.ts';
import { readReferences } from './reference-text.ts';

/** Two readers break a few words differently, for example at a hyphen or in a formula. */
const lostWordShareMax = 0.01;
const examplesMax = 8;

export async function runReadingBench(
  data: string | undefined,
  progress?: (line: string) => void,
): Promise<BenchReport> {
  if (data === undefined)
    throw new AmpError('AMP-1502', 'The benchmark "reading" needs --data with a folder of documents.');
  const paths = readdirSync(data, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.endsWith('.expected.txt'))
    .map((entry) => join(entry.parentPath, entry.name));
  const references = await readReferences(paths);
  // Any reader would match an empty reference.
  for (const [path, text] of references) if (text.trim() === '') references.delete(path);
  if (references.size === 0)
    throw new AmpError(
      'AMP-1502',
      `No file in ${data} has a reference text. Install pdftotext, LibreOffice and Python.`,
    );
  const counts = { correct: 0, reported: 0, refused: 0, silent: 0 };
  const since = process.cpuUsage();
  for (const path of paths) {
    const reference = references.get(path);
    if (reference === undefined) {
      progress?.(`${basename(path)}: no reference`);
      continue;
    }
    const { excerpts, unread } = await extractDocument(basename(path), readFileSync(path));
    const { words, numbers, wordCount } = findLost(
      reference,
      excerpts.map(({ heading = '', text }) => `${heading}\n${text}`).join('\n'),
    );
    // The references read no pictures, so a notice about pictures excuses nothing.
    const isNoticed = unread.some(({ isMinor }) => isMinor !== true);
    const isCorrect = numbers.length === 0 && words.length <= lostWordShareMax * wordCount;
    const verdict = isCorrect
      ? 'correct'
      : !isNoticed
        ? 'silent'
        : excerpts.length === 0
          ? 'refused'
          : 'reported';
    counts[verdict] += 1;
    const lost = [...numbers.slice(0, examplesMax), ...words.slice(0, examplesMax)].join(' ');
    if (!isCorrect)
      progress?.(
        `${basename(path)}: ${verdict}, lacks ${numbers.length} numbers and ${words.length} of ${wordCount} words: ${lost}`,
      );
  }
  return {
    bench: 'reading',
    machine: describeMachine(),
    figures: {
      files: references.size,
      withoutReference: paths.length - references.size,
      ...counts,
      cpuSeconds: round(cpuSeconds(since)),
    },
    goals: [
      atLeast('share of files read correctly', round(counts.correct / references.size), 0.95),
      atMost('files that differ without a notice', counts.silent, 0),
    ],
  };
}

/** The distinct words and numbers of `reference` that `text` lacks. It checks neither their order nor their column. */
export function findLost(reference: string, text: string) {
  const fold = (given: string) =>
    given
      .normalize('NFKC')
      .replaceAll(/[\p{Cf}]/gu, '')
      .replaceAll(/[−‐]/g, '-')
      .toLowerCase();
  // Scripts without spaces are compared by character.
  const wordsOf = (given: string) =>
    new Set(
      fold(given).match(
        /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}]|[^\P{L}\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}]{2,}/gu,
      ),
    );
  const numbersOf = (given: string) =>
    new Set(
      fold(given)
        .match(/((?<![\p{L}\d.)-])-)?\d+([.,]\d+)*/gu)
        ?.map((one) => (/^-?\d+(\.\d+)?$/.test(one) ? String(Number(Number(one).toPrecision(12))) : one)),
    );
  // pdftotext removes every hyphen at the end of a line, and writes a superscript as a plain digit, apart or not.
  const forms = [
    text,
    text.replaceAll(/(?<=\p{L})-(?=\p{L})/gu, ''),
    ...(text.match(/[\p{L}\d]+(-[\p{L}\d]+)+/gu) ?? []).flatMap((word) =>
      [...word.matchAll(/-/g)].map(({ index }) => word.slice(0, index) + word.slice(index + 1)),
    ),
    text.replaceAll(/[⁰¹²³⁴-⁹₀-₉]+/g, ' $& '),
  ].join('\n');
  const [ourWords, ourNumbers] = [wordsOf(forms), numbersOf(forms)];
  const pages = reference.split('\f');
  const body = pages.map((page, at) => removePageNumber(page, at + 1, pages.length - 1)).join('\n');
  // The reference wraps a word in a narrow cell.
  const atLineEnds = new Set(
    [...fold(body).matchAll(/(\p{L}+)\n+(?=(\p{L}+))/gu)].flatMap(([, a = '', b = '']) =>
      ourWords.has(a + b) ? [a, b] : [],
    ),
  );
  const expected = wordsOf(body);
  return {
    wordCount: expected.size,
    words: [...expected].filter((word) => !ourWords.has(word) && !atLineEnds.has(word)),
    numbers: [...numbersOf(body)].filter((number) => !ourNumbers.has(number)),
  };
}

/** The number of a page is not content. It stands alone at the page's start or end, or in a short line as in "Page 2 of 8". */
function removePageNumber(page: string, number: number, count: number): string {
  const own = new RegExp(`^(?=.{0,16}$)[^\\d\\n]*${number}(\\D+${count})?[ .-]*$`, 'm');
  return (count === 0 ? page : page.replace(own, '')).replaceAll(/^\s*\d{1,3}\n|\n\d{1,3}\s*$/g, '\n');
}
