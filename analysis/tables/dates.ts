/**
 * Infers the date format of a column: the order of day and month, and the language of month names. If the cells allow
 * several formats, the one that gives the narrowest range of dates wins.
 */

import { type DateParts, isoDate, readDateParts, timeOf } from './date-parts.ts';
import { type CalendarWords, dateWords, languagesOf } from './month-names.ts';

/** The order of the fields in dates such as `03/04/2025` and `24-03-18`. */
export type DayOrder = 'day-first' | 'month-first' | 'year-first';

export interface DateForm {
  readonly order: DayOrder;
  /** `null` where months are numbers. */
  readonly words: CalendarWords | null;
  /** Two-digit years are mapped to the 100 years that start with this one. */
  readonly firstYear: number;
}

const dayMs = 86_400_000;

/** The moment in Unix ms, or NaN when the cell does not fit the form. */
function momentOf(parts: DateParts, form: DateForm): number {
  const { numbers, words, timeMs } = parts;
  if (numbers.length === 1 && words.length === 0) {
    return dayOf(unpack(numbers[0]!, form.order), form.firstYear) + timeMs;
  }
  if (words.length === 0) return dayOf(orderOf(numbers, form.order), form.firstYear) + timeMs;
  if (form.words === null) return Number.NaN;
  // `Mon 06/05/2024`, `6.05.2024 г.`
  if (numbers.length === 3) {
    return words.every((word) => form.words!.others.has(word))
      ? dayOf(orderOf(numbers, form.order), form.firstYear) + timeMs
      : Number.NaN;
  }
  const months = words.filter((word) => form.words!.months.has(word));
  // `mar` may be a month and a weekday: the one that is nothing else is the month.
  const named = months.length > 1 ? months.filter((word) => !form.words!.others.has(word)) : months;
  if (named.length !== 1) return Number.NaN;
  if (words.some((word) => word !== named[0] && !form.words!.others.has(word) && !months.includes(word))) {
    return Number.NaN;
  }
  const month = `${form.words.months.get(named[0]!)}`;
  const [first, second] = numbers;
  if (numbers.length === 1) return dayOf([first!, month, '1'], form.firstYear) + timeMs;
  if (numbers.length !== 2) return Number.NaN;
  const isYearFirst = first!.length === 4 || (second!.length !== 4 && form.order === 'year-first');
  return dayOf(isYearFirst ? [first!, month, second!] : [second!, month, first!], form.firstYear) + timeMs;
}

type Day = readonly [year: string, month: string, day: string];

function unpack(digits: string, order: DayOrder): Day {
  if (order === 'year-first') return [digits.slice(0, 4), digits.slice(4, 6), digits.slice(6)];
  const first = digits.slice(0, 2);
  const second = digits.slice(2, 4);
  const year = digits.slice(4);
  return order === 'day-first' ? [year, second, first] : [year, first, second];
}

function orderOf(numbers: readonly string[], order: DayOrder): Day {
  const [a, b, c] = numbers as [string, string, string | undefined];
  if (c === undefined) return a.length === 4 ? [a, b, '1'] : [b, a, '1'];
  if (a.length === 4) return [a, b, c];
  if (c.length !== 4 && order === 'year-first') return [a, b, c];
  return order === 'month-first' ? [c, a, b] : [c, b, a];
}

function dayOf([year, month, day]: Day, firstYear: number): number {
  if (year.length !== 4 && year.length !== 2) return Number.NaN;
  const inCentury = firstYear - (firstYear % 100) + Number(year);
  const fromTwoDigits = inCentury < firstYear ? inCentury + 100 : inCentury;
  const written = year.length === 4 ? Number(year) : fromTwoDigits;
  // Thailand counts from the Buddha.
  const y = written >= 2500 && written < 2700 ? written - 543 : written;
  const m = Number(month);
  const d = Number(day);
  const daysInMonth = new Date(Date.UTC(y, m, 0)).getUTCDate();
  if (y < 1000 || m < 1 || m > 12 || d < 1 || d > daysInMonth) return Number.NaN;
  return Date.UTC(y, m - 1, d);
}

/** Parses a cell in this date format to Unix ms (UTC unless the cell has a zone). Returns NaN on failure. */
export function readDateAs(cell: string, form: DateForm): number {
  const iso = isoDate.exec(cell);
  if (iso !== null) {
    return dayOf([iso[1]!, iso[2]!, iso[3]!], usualFirstYear) + timeOf(iso[4] ?? '0', iso[5] ?? '0', iso[6]);
  }
  const parts = readDateParts(cell);
  return parts === null ? Number.NaN : momentOf(parts, form);
}

/** Parses a single cell without a column's context: month names must be English, and a bare number is not a date. */
export function readDate(cell: string, order: DayOrder): number {
  return /^\s*\d*\s*$/.test(cell)
    ? Number.NaN
    : readDateAs(cell, { order, words: dateWords('en'), firstYear: usualFirstYear });
}

export interface DateSurvey {
  readonly form: DateForm;
  /** Share of the given cells that are dates in this form. */
  readonly share: number;
  /** Whether a cell proves the order of day and month; else it was chosen. */
  readonly isProven: boolean;
  /** An example of a cell that is ambiguous between day orders; `undefined` if the column settles the order. */
  readonly unclear: string | undefined;
}

/** Finds the format that parses the most cells as dates. `told` is the day order proven by other columns. */
export function surveyDates(cells: readonly string[], told?: DayOrder): DateSurvey | null {
  const parts = cells.map(readDateParts).filter((dateParts) => dateParts !== null);
  if (parts.length === 0 || parts.length < cells.length * 0.5) return null;
  const words = chooseWords(parts);
  const orders = (['day-first', 'month-first', 'year-first'] as const).map((order) => {
    const moments = parts.map((part) => momentOf(part, { order, words, firstYear: usualFirstYear }));
    const read = moments.filter((at) => !Number.isNaN(at));
    return { order, moments, count: read.length, spanMs: spanOf(read) };
  });
  const most = Math.max(...orders.map((order) => order.count));
  // Among ten or more cells, tolerate a few typos if another format gives a much narrower range of dates.
  const slips = parts.length < 10 ? 0 : Math.max(1, Math.floor(parts.length / 50));
  const nearest = Math.min(...orders.filter((order) => order.count === most).map((order) => order.spanMs));
  const months = monthOnly(parts);
  const best = orders.filter((order) => {
    const isFarTighter = months === null && order.count >= most - slips && order.spanMs < nearest / 4;
    return order.count === most || isFarTighter;
  });
  const isClear = parts.every((_, at) =>
    best.every((reading) => Object.is(reading.moments[at], best[0]!.moments[at])),
  );
  const chosen = isClear
    ? best[0]!
    : (best.find((reading) => reading.order === told) ?? closest(best, months));
  const isShort = parts.some((part) => part.numbers.every((number) => number.length <= 2));
  const firstYear = isShort ? findFirstYear(chosen.moments) : usualFirstYear;
  const form = { order: chosen.order, words, firstYear };
  return {
    form,
    share: chosen.count / cells.length,
    isProven: isClear && orders.some((order) => order.count < most && order.order !== 'year-first'),
    unclear:
      isClear || words !== null ? undefined : cells.find((cell) => !Number.isNaN(readDateAs(cell, form))),
  };
}

/** The default pivot for two-digit years: 69 is 2069 and 70 is 1970. */
const usualFirstYear = 1970;
/** The latest plausible year in a table. A heuristic. */
const latestYear = 2045;

/**
 * Chooses the pivot for two-digit years so that a column's years are close together and not far in the future. `62`
 * beside `41` and `13` is 1962.
 */
function findFirstYear(moments: readonly number[]): number {
  const read = moments.filter((at) => !Number.isNaN(at));
  const years = [...new Set(read.map((at) => new Date(at).getUTCFullYear() % 100))].sort((a, b) => a - b);
  let widest = { first: 70, gap: 0 };
  years.forEach((year, at) => {
    const before = at === 0 ? years.at(-1)! - 100 : years[at - 1]!;
    if (year - before > widest.gap) widest = { first: year, gap: year - before };
  });
  const length = 100 - widest.gap;
  const century = 2000 + widest.first + length > latestYear ? 1900 : 2000;
  return widest.first + century;
}

/** The maximum number of distinct words in a date column. A column with more holds text. */
const wordsMax = 60;

/** The language that reads most cells, English first; none when months are numbers. */
function chooseWords(parts: readonly DateParts[]): CalendarWords | null {
  const named = parts.filter((part) => part.words.length > 0);
  if (named.length === 0) return null;
  const countOf = (words: CalendarWords): number =>
    named.filter(
      (dateParts) =>
        !Number.isNaN(momentOf(dateParts, { order: 'day-first', words, firstYear: usualFirstYear })),
    ).length;
  let best = { words: dateWords('en'), count: countOf(dateWords('en')) };
  const all = new Set(named.flatMap((dateParts) => dateParts.words));
  if (best.count === named.length || all.size > wordsMax) return best.words;
  for (const language of languagesOf(all)) {
    const words = dateWords(language);
    const count = countOf(words);
    if (count > best.count) best = { words, count };
    if (count === named.length) break;
  }
  return best.words;
}

/**
 * Detects a column of months written as dates, in which one of the first two numbers is nearly always 1, and returns
 * its order.
 */
function monthOnly(parts: readonly DateParts[]): DayOrder | null {
  if (parts.length < 3) return null;
  const isOne = (at: number): boolean =>
    parts.filter((part) => Number(part.numbers[at]) === 1).length >= parts.length * 0.9;
  if (isOne(0) === isOne(1)) return null;
  return isOne(0) ? 'day-first' : 'month-first';
}

interface Ordered {
  readonly order: DayOrder;
  readonly spanMs: number;
  readonly moments: readonly number[];
}

/** Chooses the field order that makes the dates sorted or closest together. A wrong order scatters them over years. */
function closest<T extends Ordered>(orders: readonly T[], months: DayOrder | null): T {
  const sorted = orders.filter(({ moments }) => moments.length >= 5 && areSorted(moments));
  const likely = sorted.length > 0 ? sorted : orders;
  const narrow = likely.reduce((best, item) => (item.spanMs < best.spanMs * 0.8 ? item : best));
  return likely.find((item) => item.order === months && item.spanMs < 20 * 366 * dayMs) ?? narrow;
}

function areSorted(moments: readonly number[]): boolean {
  const read = moments.filter((at) => !Number.isNaN(at));
  return [1, -1].some((sign) => read.every((at, row) => row === 0 || (at - read[row - 1]!) * sign >= 0));
}

/** The span from the 10th to the 90th percentile, which ignores single odd dates. */
function spanOf(moments: readonly number[]): number {
  const sorted = Float64Array.from(moments).sort();
  const edge = Math.floor(sorted.length / 10);
  const most = sorted.length === 0 ? 0 : sorted[sorted.length - 1 - edge]! - sorted[edge]! + dayMs;
  // Where nearly all are of one day, the others decide.
  return most + ((sorted.at(-1) ?? 0) - (sorted[0] ?? 0)) / 100;
}
