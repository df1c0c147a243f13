/** The requester's corrections for ambiguous cells. The notes about a table suggest the phrases to use. */
import type { DayOrder } from '../../../../analysis/tables/dates.ts';
import type { DecimalMark } from '../../../../analysis/tables/numbers.ts';

export interface Corrections {
  /** The date order that the user stated, as in “the dates are month first”. */
  readonly dayOrder?: DayOrder;
  /** The decimal mark that the user stated, as in “with decimal commas”. */
  readonly decimalMark?: DecimalMark;
  /** Cells that the user declared as missing, as in “-9999 means nothing”. */
  readonly missing?: readonly string[];
  /** Cells that the user declared as real values, as in “None is a value”. */
  readonly values?: readonly string[];
  /** Set if the user stated “the first row is the header”. */
  readonly isNamed?: true;
  /** Phrases that end in the name of a column that the user declared as dates, as in “logged is a date”. */
  readonly dates?: readonly string[];
}

const word = /(?:["“]([^"”]+)["”]|([^\s"“”]+))/.source;
const meansNothing = new RegExp(`${word} means nothing\\b`, 'gi');
const isValue = new RegExp(`${word} is a value\\b`, 'gi');
const isDate = /([^?!;:"“”]+)["”]? is a date\b/gi;

/** Extracts format hints, such as "day first", from a question. */
export function readCorrections(question: string): Corrections {
  const order = /\b(day|month|year)[ -]first\b/i.exec(question)?.[1]?.toLowerCase();
  const mark = /\bdecimal (point|comma)s?\b/i.exec(question)?.[1]?.toLowerCase();
  const said = {
    missing: wordsIn(question, meansNothing),
    values: wordsIn(question, isValue),
    dates: wordsIn(question, isDate),
  };
  const dayOrders = { day: 'day-first', month: 'month-first' } as const;
  const dayOrder = order === 'day' || order === 'month' ? dayOrders[order] : 'year-first';
  return {
    ...(/\bfirst row is the header\b/i.test(question) ? { isNamed: true } : {}),
    ...(order === undefined ? {} : { dayOrder }),
    ...(mark === undefined ? {} : { decimalMark: mark === 'comma' ? 'comma' : 'point' }),
    ...Object.fromEntries(Object.entries(said).filter(([, words]) => words.length > 0)),
  };
}

function wordsIn(question: string, pattern: RegExp): string[] {
  return Array.from(question.matchAll(pattern), (match) => (match[1] ?? match[2] ?? '').trim());
}

/** Whether the requester stated that this column holds dates. */
export function isDeclaredDate(name: string, { dates }: Corrections): boolean {
  return dates?.some((words) => ` ${words}`.toLowerCase().endsWith(` ${name.toLowerCase()}`)) === true;
}
