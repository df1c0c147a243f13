/** Numbers and dates as questions name them: "5 million", "March", "5 March 2024", "2024-03", "Q2", "Mondays". */
import { readDate } from '../../../../analysis/tables/dates.ts';
import { dateWords as calendarOf } from '../../../../analysis/tables/month-names.ts';
import { numberWords, ordinals, scales, weekdays } from './lexicon.ts';
import type { Reading } from './piece.ts';
import type { Day } from './query.ts';
import type { Word } from './words.ts';

const { months } = calendarOf('en');
const suffix = '(?: (?:st|nd|rd|th))?';
const year = '(?:1[5-9]|20|21)\\d\\d';
const pattern = new RegExp(
  `^(?:(?:the )?(?<decade>(?:1[5-9]|20)\\d0) s|the (?<short>\\d0) s|q (?<q>[1-4])|(?<nth>${ordinals.slice(0, 4).join('|')}) quarter|(?<weekday>${weekdays.join('|')})s?|` +
    `(?:(?<first>\\d\\d?)${suffix}(?: of)? )?(?<month>${[...months.keys()].join('|')})(?: (?<last>\\d\\d?)${suffix})?)` +
    `(?:(?: (?:,|of|in))? (?<year>${year}))?(?= |$)`,
);
/** The number of tokens in the longest date, "the 5 th of March in 2024". */
const dayWordsMax = 6;
/**
 * Month and day names that are also ordinary words. They count as dates only after a preposition such as "in" or
 * "since".
 */
const doubtful = /^(?:may|march|mar|dec|jan|sat|sun)$/;
const beforeDates =
  /^(?:in|of|for|since|(?:un)?till?|before|after|during|from|to|and|on|last|between|or|than)$/;

/** A number after one of `beforeYears` is a year. After one of `beforeCounts` it is not. */
const beforeYears = /^(?:in|since|before|after|during|until|till|from|of|for|year|to)$/;
const beforeCounts = /^(?:than|over|under|above|below|least|most|exactly|have|has|had|with)$/;

/** The date that begins at this word, and how many words name it. */
export function readDay(words: readonly Word[], at: number): readonly [day: Day, count: number] | undefined {
  const [first, ...more] = words.slice(at, at + dayWordsMax).map((word) => word.plain);
  if (/^\d{4}-\d\d(-\d\d)?$|^\d+[./]\d+[./]\d{4}$/.test(first!)) return readFigures(first!);
  const found = pattern.exec([first, ...more].join(' '));
  if (found === null) return undefined;
  const part = found.groups!;
  const isName = at > 0 && /^(?:May|March)$/.test(words[at]!.text) && words[at + 1]?.plain !== 'i';
  const isMeant = !doubtful.test(found[0]) || isName || beforeDates.test(words[at - 1]?.plain ?? '');
  const numbers = {
    decade: part.decade ?? (part.short && `19${part.short}`),
    year: part.year,
    quarter: part.q ?? (part.nth && ordinals.indexOf(part.nth) + 1),
    month: part.month && months.get(part.month),
    day: part.first ?? part.last,
    weekday: part.weekday && weekdays.indexOf(part.weekday),
  };
  const known = Object.entries(numbers).filter(([, value]) => value !== undefined);
  return isMeant
    ? [Object.fromEntries(known.map(([name, value]) => [name, Number(value)])), found[0].split(' ').length]
    : undefined;
}

/** Parses a number such as `1,250.5`, "5 million" or "20 %", or a year if the table has years. */
export function readSpokenNumber(
  words: readonly Word[],
  before: string,
  span: readonly [number, number] | undefined,
): Reading | undefined {
  const [plain = '', next, ...more] = words.map((word) => word.plain);
  const scale = next === undefined ? 1 : scales.get(next);
  if (more.length > 0 || scale === undefined) return undefined;
  if (next === undefined && span !== undefined && new RegExp(`^${year}$`).test(plain)) {
    const [first, last] = span.map((time) => new Date(time).getUTCFullYear());
    const isWithin = Number(plain) >= first! && Number(plain) <= last! && !beforeCounts.test(before);
    if (isWithin || beforeYears.test(before)) {
      return { piece: { tag: '@', day: { year: Number(plain) } }, fit: 0.97 };
    }
  }
  const isPronoun = plain === 'one' && !beforeCounts.test(before);
  const value = isPronoun ? Number.NaN : numberIn(plain) * scale;
  return Number.isNaN(value) ? undefined : { piece: { tag: '#', value }, fit: 0.94 };
}

/** A comma before other than three digits marks decimals. */
function numberIn(text: string): number {
  if (numberWords.includes(text)) return numberWords.indexOf(text);
  return Number(/^\d+,\d{1,2}$/.test(text) ? text.replace(',', '.') : text.replaceAll(',', '') || Number.NaN);
}

function readFigures(text: string): readonly [Day, number] | undefined {
  const [year = 0, month = 0, last] = text.split('-').map(Number);
  if (text[4] === '-' && last === undefined) return [{ year, month }, 1];
  const one = readDate(text, 'day-first');
  const other = readDate(text, 'month-first');
  // 03/04/2025 is ambiguous, so do not guess.
  if (one !== other && !Number.isNaN(one) && !Number.isNaN(other)) return undefined;
  const date = new Date(Number.isNaN(one) ? other : one);
  if (Number.isNaN(date.getTime())) return undefined;
  return [{ year: date.getUTCFullYear(), month: date.getUTCMonth() + 1, day: date.getUTCDate() }, 1];
}
