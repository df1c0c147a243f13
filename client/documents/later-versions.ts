/** Finds, among an LLM's sources, later documents that may amend or replace an earlier one. */
import type { Evidence } from '../../protocol/job/messages.ts';

export interface LaterVersion {
  /** Positions in the sources. */
  readonly earlier: number;
  readonly later: number;
}

/** One pair for each two files of one owner whose titles name the same subject. */
export function findLaterVersions(sources: readonly Evidence[]): readonly LaterVersion[] {
  const files = sources
    .map((source, at) => ({ ...source, ...readTitle(source), at }))
    .filter((one, at) => one.date !== '' && at === sources.findIndex((other) => isSameFile(one, other)));
  return files.flatMap((first) =>
    files
      .filter(
        (one) =>
          one.owner === first.owner &&
          one.date > first.date &&
          (isSameSubject(first.words, one.words) || isEdition(first, one)),
      )
      .map(({ at }) => ({ earlier: first.at, later: at })),
  );
}

export function isSameFile(a: Evidence, b: Evidence): boolean {
  return a.owner === b.owner && a.file === b.file;
}

/** `context` begins with the title, and has the date after the headings. A title's own year is left out. */
function readTitle({ context = '' }: Evidence) {
  const [, path = '', date = ''] = /^(.*?), (\d{4}-\d\d-\d\d)(?:;|$)/.exec(context) ?? [];
  const words: readonly string[] = path.split(' > ')[0]!.match(/[\p{L}\p{N}]+/gu) ?? [];
  return { date, words: words.filter((word) => word !== date.slice(0, 4)) };
}

/** One title contains the other, or documents of different kinds share a name. Two invoices or two contracts do neither. */
function isSameSubject(a: readonly string[], b: readonly string[]): boolean {
  const contains = (whole: readonly string[], part: readonly string[]) =>
    part.length > 0 && part.every((word) => whole.some((one) => one.toLowerCase() === word.toLowerCase()));
  const sharesName = a.slice(1).some((word) => /^\p{Lu}.{2}/u.test(word) && b.indexOf(word) > 0);
  return contains(a, b) || contains(b, a) || (a[0] !== b[0] && sharesName);
}

/** The file names of two editions differ only in a year. */
function isEdition({ file: a = '' }: Evidence, { file: b = '' }: Evidence): boolean {
  const stemOf = (file: string) => file.replace(/\.\w+$/, '').replace(/(?<!\d)20\d\d(?![\d-])/, '');
  return a !== b && stemOf(a) === stemOf(b);
}
