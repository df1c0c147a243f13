/** Splits a possible date into numbers, words and a time of day. Their meaning is decided for the column as a whole. */
import { halfOfDay, wordsIn } from './month-names.ts';
import { toAsciiDigits } from './numbers.ts';

export interface DateParts {
  /** The numbers of the date in their order, as text. */
  readonly numbers: readonly string[];
  /** Months, weekdays and prepositions in lower case. */
  readonly words: readonly string[];
  readonly timeMs: number;
}

/** A fast path for ISO 8601 dates. */
export const isoDate = /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d\d):(\d\d)(?::(\d\d)(?:[.,]\d{1,9})?)?(Z)?)?$/;
/** A date without separators and an optional time, such as `20240131` or `20240131T093000Z`. */
const packedDate = /^(\d{8})(?:T?(\d{2})(\d{2})(\d{2})?(?:\.\d+)?Z?)?$/;
/**
 * A time at the end of a text, such as `9:30 pm` or `09:30:15+01:00`. It captures the hour, the
 * separator, the minute, the second, a word such as `pm`, and the zone.
 */
const clock =
  /(?<![\d.:])(\d{1,2})([:.])(\d{2})(?:\2(\d{2})(?:[.,]\d{1,9})?)?(?:\s*(\p{L}[\p{L}.\s]{0,8}))??\s*(Z|UTC|GMT|[-+]\d{1,2}(?::?\d{2})?)?$/u;
const eastAsian = /^(\d{4})[年년]\s*(\d{1,2})[月월]\s*(\d{1,2})[日일]\D*$/;
/** Three numbers, or a year and a month; `12.5` and `1 200` are numbers. */
const numericDate =
  /^(?:\d{1,4}([-/.]\s?)\d{1,2}\1\d{1,4}\.?|\d{4}[-/]\d{1,2}|\d{1,2}[-/]\d{4}|\d{4}[年년]\s*\d{1,2}[月월])$/;
const namedDate = /^[\p{L}\p{M}\d\s.,،/'’ʼ()-]+$/u;

/** Take a cell apart, or `null` when it has no form of a date. */
export function readDateParts(cell: string): DateParts | null {
  if (cell.length < 4 || cell.length > 80 || !/\d/.test(toAsciiDigits(cell))) return null;
  const text = inOrder(toAsciiDigits(cell.replace(/\p{Cf}/gu, '').replace(/[\u00a0\u202f]/g, ' ')).trim());
  const packed = packedDate.exec(text);
  if (packed !== null) {
    const timeMs = timeOf(packed[2] ?? '0', packed[3] ?? '0', packed[4]);
    return Number.isNaN(timeMs) ? null : { numbers: [packed[1]!], words: [], timeMs };
  }
  const { date, timeMs } = splitTime(text);
  if (Number.isNaN(timeMs)) return null;
  const plain = eastAsian.exec(date);
  if (plain !== null) return { numbers: plain.slice(1), words: [], timeMs };
  const numbers = date.match(/\d+/g) ?? [];
  if (numericDate.test(date)) return { numbers, words: [], timeMs };
  const words = wordsIn(date);
  if (words.length === 0 || words.length > 8 || !namedDate.test(date)) return null;
  if (numbers.length < 1 || numbers.length > 3 || numbers.some((number) => number.length > 4)) return null;
  // A month needs its year: `Gate 5` has none.
  if (numbers.length === 1 && numbers[0]!.length !== 4 && !/^\p{L}+\.?-\d\d$/u.test(date)) return null;
  return { numbers, words, timeMs };
}

/** Reorders timestamps that have the year after the time, a colon before it, or a time zone name after it. */
function inOrder(text: string): string {
  if (!/\d:\d/.test(text) || !/\p{L}/u.test(text)) return text;
  return (
    text
      .replace(/^(\d+\/\p{L}+\/\d{4}):/u, '$1 ')
      .replace(/(\d\d:\d\d:\d\d)(\s.*)?\s(\d{4})$/, '$3 $1$2')
      // Drops the `GMT` of `GMT+0100`, and a zone's name at the end, such as `(Central European Time)`.
      .replace(/(?:GMT|UTC)(?=[-+]\d)|\s\([\p{L}\s]+\)$/gu, '')
  );
}

/** Separates the time at the end of a cell. The AM/PM marker may follow or precede the time: `3:05 p. m.`, `下午3:05`. */
function splitTime(text: string): { date: string; timeMs: number } {
  const time = clock.exec(text);
  const before = time === null ? '' : text.slice(0, time.index);
  // `6.5.2024 15.07` has a time with a point; `12.50` alone has none.
  if (time === null || (time[2] === '.' && !/\d\D+\d.*\s$/.test(before))) return { date: text, timeMs: 0 };
  const [, hour, , minute, second, after, zone] = time;
  let date = before.replace(/(?<=\d)T$|[\s,]+$/g, '');
  let half = after === undefined ? undefined : halfOfDay(after);
  if (after !== undefined && half === undefined) return { date: text, timeMs: Number.NaN };
  const word = half === undefined ? /[\s日일]?([^\s\d]+)$/u.exec(date) : null;
  if (word !== null) {
    half = halfOfDay(word[1]!.replace(/^[日일]/, ''));
    if (half !== undefined) date = date.slice(0, word.index).trim();
  }
  // `6.5.2024 klo 15.07`
  date = date.replace(/^([\d\s./-]+\d)\s\p{L}{1,4}\.?$/u, '$1');
  return { date, timeMs: timeOf(hour!, minute!, second, half) - zoneMs(zone) };
}

/** Milliseconds since midnight, or NaN. */
export function timeOf(hour: string, minute: string, second?: string, half?: 'am' | 'pm'): number {
  const h = Number(hour);
  const min = Number(minute);
  const s = Number(second ?? 0);
  const isBadHalfDayHour = half !== undefined && (h < 1 || h > 12);
  if (h > 24 || min > 59 || s > 60 || isBadHalfDayHour) return Number.NaN;
  const afternoonHours = half === 'pm' ? 12 : 0;
  const hours = half === undefined ? h : (h % 12) + afternoonHours;
  return ((hours * 60 + min) * 60 + s) * 1000;
}

function zoneMs(zone: string | undefined): number {
  if (zone === undefined || !/\d/.test(zone)) return 0;
  const digits = zone.replace(/\D/g, '');
  const minutes = Number(digits.slice(0, 2)) * 60 + Number(digits.slice(2));
  return (zone.startsWith('-') ? -1 : 1) * minutes * 60_000;
}
