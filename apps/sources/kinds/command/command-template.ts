/** The fixed words of a command or a tool call that is a source. A clue fills a placeholder, and is only ever a value. */
import { AmpError } from '../../../../protocol/errors.ts';
import { showTime, type TimeWindow } from '../../../../protocol/sources/index.ts';

const namedValue = /^(?:-{0,2}\w[\w.-]*=){1,2}\{id\}$/;
/** No space, quotation mark, path or leading hyphen, so that no program can take it for anything else. */
const safeValue = /^[\p{L}\d]+(?:(?:[-_]{1,2}|[.@:]|(?<=\d)\/(?=\d))[\p{L}\d]+)*$/u;
const timePlaceholder = /\{(since|until)(:unix)?\}/g;

export const takesIdentifier = (words: readonly string[]) => words.some((word) => word.includes('{id}'));
export const takesTime = (words: readonly string[]) =>
  words.some((word) => word.search(timePlaceholder) >= 0);
export const isSafeValue = (identifier: string) => safeValue.test(identifier);

/** @throws AmpError AMP-1502 if `{id}` could become a subcommand, an option, or a part of a script or a query */
export function checkTemplate(words: readonly string[]): void {
  if (words.length === 0) throw new AmpError('AMP-1502', 'A source needs a command.');
  const isValue = (word: string, at: number) => {
    const followsDoubleDash = word === '{id}' && words[at - 1] === '--';
    return at > 0 && (namedValue.test(word) || followsDoubleDash);
  };
  const unsafe = words.find((word, at) => word.includes('{id}') && !isValue(word, at));
  if (unsafe === undefined) return;

  throw new AmpError(
    'AMP-1502',
    `In "${unsafe}", the identifier would not be only a value.`,
    {},
    undefined,
    'Write it as NAME={id} or --option={id}, or as "-- {id}". For SQL, bind it: psql -v id={id} -f query.sql',
  );
}

export function fillTemplate(
  words: readonly string[],
  window: Record<keyof TimeWindow, number>,
  identifier = '',
): string[] {
  const showBound = (_: string, name: keyof TimeWindow, unix?: string) => {
    const seconds = Math[name === 'since' ? 'floor' : 'ceil'](window[name] / 1_000);
    return unix === undefined ? showTime(seconds * 1_000) : String(seconds);
  };
  return words.map((word) => word.replaceAll(timePlaceholder, showBound).replace('{id}', () => identifier));
}
