/** Finds, among an LLM's sources, later documents that may amend or replace an earlier one. */
import type { Evidence } from '../../../protocol/job/messages.ts';
import { findFacts } from './check/facts.ts';
import { toWords } from './select-evidence.ts';

export interface LaterVersion {
  /** Positions in the sources. */
  readonly earlier: number;
  readonly later: number;
  /** The later one names the earlier one. Otherwise only their titles and dates suggest the pair. */
  readonly isReference?: boolean;
}

/** One pair for each file that seems to change one that it names, and for each two files of one owner whose titles name the same subject. */
export function findLaterVersions(sources: readonly Evidence[]): readonly LaterVersion[] {
  const files = sources
    .map((source, at) => ({ ...source, ...readTitle(source), at }))
    .filter((version, at) => at === sources.findIndex((other) => isSameFile(version, other)));
  const changes = (later: Evidence, earlier: Evidence) =>
    sources.some(
      (source) => isSameFile(source, later) && source.isLikelyChange && source.refersTo === earlier.file,
    );
  return files.flatMap((first) =>
    files.flatMap((file): LaterVersion[] => {
      if (file === first) return [];
      const pair = { earlier: first.at, later: file.at };
      const isAlike =
        file.owner === first.owner && (isSameSubject(first.words, file.words) || isEdition(first, file));
      if ((!isAlike && !changes(file, first)) || isEarlierByText(file.head, first.head)) return [];
      const isLaterByLabel = first.date !== '' && file.date > first.date && !changes(first, file);
      if (isAlike && (isLaterByLabel || isEarlierByText(first.head, file.head))) return [pair];
      // A file's date may be the day on which it was copied, so a reference counts whatever the dates are.
      return changes(file, first) ? [{ ...pair, isReference: true }] : [];
    }),
  );
}

interface Head {
  readonly file: string;
  readonly title: string;
  readonly opening: string;
}

/** Further down, a document names deadlines and the end of its term. */
const datedChars = 240;

/** Whether the names and first lines of two documents show that `a` came first: by their dates, or because only `b` names the other. */
export function isEarlierByText(a: Head, b: Head): boolean {
  const own = listDates(a);
  const other = listDates(b);
  const isBefore = (first = '', two = '') =>
    first !== '' && two !== '' && first.slice(0, two.length) < two.slice(0, first.length);
  if (isBefore(own.at(-1), other.at(-1)) && (own.length === 1 || isBefore(own[0], other[0]))) return true;
  const names = (head: Head, { title }: Head) =>
    title.includes(' ') && toWords(head.opening).includes(toWords(title));
  return names(b, a) && !names(a, b) && !isBefore(other.at(-1), own[0]);
}

/** Each document is compared with every other one. */
const datesByHead = new WeakMap<Head, readonly string[]>();

function listDates(head: Head): readonly string[] {
  if (!datesByHead.has(head)) datesByHead.set(head, readDates(head));
  return datesByHead.get(head)!;
}

/** In order, each as `YYYY`, `YYYY-MM` or `YYYY-MM-DD`. */
function readDates({ file, title, opening }: Head): readonly string[] {
  const dates = findFacts(opening.slice(0, datedChars))
    .filter(({ kind, readings }) => kind === 'date' && !readings[0]!.startsWith('*'))
    .map(({ readings }) =>
      readings.length > 1
        ? readings[0]!.slice(0, 4)
        : readings[0]!.replace('-*', '').replaceAll(/-(\d)\b/g, '-0$1'),
    );
  // Finds a year such as `2024`, unless it is part of a code such as `INV-2024`, `2024/17` or `2024-001`.
  const years =
    `${file.replace(/^.*\//, '')} ${title}`.match(/(?<![\d/]|\p{Lu}-)20\d\d(?![\d/]|-\d{3})/gu) ?? [];
  return [...new Set(dates.length > 0 ? dates : years)].sort();
}

export function isSameFile(a: Evidence, b: Evidence): boolean {
  return a.owner === b.owner && a.file === b.file;
}

/** `context` begins with the title, and has the date after the headings. A title's own year is left out. */
function readTitle({ context = '', file = '', text, opening = text }: Evidence) {
  const [, path = '', date = ''] = /^(.*?), (\d{4}-\d\d-\d\d)(?:;|$)/.exec(context) ?? [];
  const words: readonly string[] = path.split(' > ')[0]!.match(/[\p{L}\p{N}]+/gu) ?? [];
  const head = { file, title: path.split(' > ')[0]!, opening };
  return { date, head, words: words.filter((word) => word !== date.slice(0, 4)) };
}

/** One title contains the other, or documents of different kinds share a name. Two invoices or two contracts do neither. */
function isSameSubject(a: readonly string[], b: readonly string[]): boolean {
  const contains = (whole: readonly string[], part: readonly string[]) =>
    part.length > 0 &&
    part.every((word) => whole.some((wholeWord) => wholeWord.toLowerCase() === word.toLowerCase()));
  const sharesName = a
    .slice(1)
    .some((word) => /^\p{Lu}.{2}/u.test(word) && b.indexOf(word) > 0 && !isMonth(word));
  return contains(a, b) || contains(b, a) || (a[0] !== b[0] && sharesName);
}

const isMonth = (word: string) => findFacts(`in ${word}`).some(({ kind }) => kind === 'date');

/** The file names of two editions differ only in a year. */
function isEdition({ file: a = '' }: Evidence, { file: b = '' }: Evidence): boolean {
  // A file's name without its extension and its year: `prices 2024.pdf` becomes `prices `.
  const stemOf = (file: string) => file.replace(/\.\w+$/, '').replace(/(?<!\d)20\d\d(?![\d-])/, '');
  return a !== b && stemOf(a) === stemOf(b);
}
