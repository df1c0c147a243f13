/** Infers the type of a table column from its cells, and parses its values. */
import { isCurrency } from '../../../../analysis/tables/currency.ts';
import {
  type DateForm,
  type DateSurvey,
  type DayOrder,
  readDateAs,
  surveyDates,
} from '../../../../analysis/tables/dates.ts';
import { isNumber } from '../../../../analysis/tables/dialect.ts';
import {
  type DecimalMark,
  type NumberSurvey,
  readNumber,
  surveyNumbers,
  toAsciiDigits,
} from '../../../../analysis/tables/numbers.ts';
import {
  isDigitName,
  isMissing,
  isMissingWord,
  readBoolean,
  shapeOf,
} from '../../../../analysis/tables/values.ts';
import type { WholeFigures } from './column-figures.ts';
import { type Corrections, isDeclaredDate } from './corrections.ts';
import { amountsIn, listAmbiguities } from './doubts.ts';
import { areCodes, areMonths, areYears, type MomentUnit, momentIn, momentUnitOf } from './moments.ts';

export type ColumnType = 'number' | 'date' | 'boolean' | 'category' | 'text' | 'empty';

export interface Column {
  readonly name: string;
  readonly type: ColumnType;
  /** The cells without spaces around them, `''` where missing; for reading only, they may be megabytes. */
  readonly cells: readonly string[];
  /** Number, Unix ms of a date, or 1 and 0 of a truth value; NaN where missing or unreadable. `null` otherwise. */
  readonly values: Float64Array | null;
  readonly missingCount: number;
  /** Cells of a typed column that are neither missing nor of its type: row index and text, at most 20. */
  readonly unreadable: readonly { readonly row: number; readonly text: string }[];
  readonly unreadableCount: number;
  readonly distinctCount: number;
  /** The most frequent cells, most frequent first, at most 12. */
  readonly top: readonly { readonly text: string; readonly count: number }[];
  readonly notes: readonly string[];
  /** Readings that had to be guessed, and that would change a result if they were wrong. */
  readonly doubts?: readonly string[];
  /** The format of the typed cells, for parsing the rest of a large file. */
  readonly form?: ColumnForm;
  /** Figures of all rows, where only a sample of them is held. */
  readonly whole?: WholeFigures;
}

export type ColumnForm =
  | { readonly kind: 'number'; readonly mark: DecimalMark; readonly unit: string }
  | { readonly kind: 'date'; readonly date: DateForm }
  | { readonly kind: 'moment'; readonly unit: MomentUnit };

/** The evidence about one column's type, collected before the type is decided. */
export interface ColumnSurvey {
  readonly name: string;
  readonly cells: string[];
  /** The non-empty cells that were sampled. */
  readonly probe: readonly string[];
  readonly numbers: NumberSurvey;
  readonly dates: DateSurvey | null;
  /** Words such as `NA` among the cells. */
  readonly missingWords: ReadonlySet<string>;
  /** A word that means "no value" in this column alone. */
  readonly ownWord?: string;
  /** A spreadsheet stores its values as numbers, so their notation is ours. */
  readonly isStored?: boolean;
}

/** Format evidence that is combined from all columns of a file. */
export interface FileEvidence {
  readonly decimalMark: DecimalMark;
  readonly dayOrder: DayOrder | undefined;
  /** Words that occur among numbers or dates in some column, and so mean "no value" throughout the file. */
  readonly missingWords: ReadonlySet<string>;
  readonly told: Corrections;
  /** A number of some column proves the decimal mark, or the file's delimiter leaves little doubt about it. */
  readonly isMarkKnown: boolean;
  /** The mark on which all unambiguous columns of numbers agree. */
  readonly provenMark: DecimalMark | undefined;
}

/** The minimum share of non-empty cells that must parse for a column to count as numeric or as dates. */
const typeShareMin = 0.9;
/** The minimum share of sampled cells that must fit a type before the whole column is checked. */
const probeShareMin = 0.75;
/**
 * The number of cells sampled before the whole column is read. It is enough to see anything that occurs in one cell of
 * 1,000.
 */
const probeCells = 4_000;
/** The maximum number of distinct values in a category column. The values must also repeat. */
const categoryMax = 50;
/** Distinct cells counted exactly up to here; above, the count is this number (memory). */
export const distinctMax = 100_000;

/** Collects the evidence about a column's type, without deciding it. */
export function surveyColumn(name: string, cells: string[], told: Corrections = {}): ColumnSurvey {
  const filled = spread(cells);
  const known = filled.filter((cell) => !isMissingWord(cell));
  const numbers = surveyNumbers(known);
  const only = numbers.count < known.length / 2 ? undefined : onlyWord(known);
  const word = only !== undefined && told.values?.includes(only) ? undefined : only;
  const probe = word === undefined ? known : known.filter((cell) => cell.trim() !== word);
  const isPacked = probe.length > 0 && probe.every((cell) => /^\s*\d{8}(?:T?\d{4,6}Z?)?\s*$/.test(cell));
  const mayBeDates = isPacked || numbers.count < probe.length * probeShareMin;
  return {
    name,
    cells,
    probe,
    numbers,
    dates: mayBeDates ? surveyDates(probe) : null,
    missingWords: new Set(filled.filter(isMissingWord).map((cell) => cell.trim())),
    ...(word === undefined ? {} : { ownWord: word }),
  };
}

/** Finds a single word, such as `k. A.`, that recurs among numbers. It then means "no value". */
function onlyWord(cells: readonly string[]): string | undefined {
  const others = cells.filter((cell) => !isNumber(cell)).map((cell) => cell.trim());
  const isOne = others.length > 1 && others.every((cell) => cell === others[0]);
  return isOne && /^\D{2,}$/.test(others[0]!) ? others[0] : undefined;
}

/** Combines the columns' evidence about the decimal mark, the date order and words for missing values. */
export function weighEvidence(
  columns: readonly ColumnSurvey[],
  { usual, told, delimiter }: { usual: DecimalMark; told: Corrections; delimiter?: string | undefined },
): FileEvidence {
  let point = 0;
  let comma = 0;
  const missingWords = new Set<string>();
  let dayOrder: DayOrder | undefined;
  for (const { numbers, dates, probe, missingWords: words } of columns) {
    point += numbers.point;
    comma += numbers.comma;
    if (dates?.isProven === true && dates.share >= typeShareMin) dayOrder ??= dates.form.order;
    const isTyped = numbers.count >= probe.length * typeShareMin || (dates?.share ?? 0) >= typeShareMin;
    if (isTyped && probe.length > 0) for (const word of words) missingWords.add(word);
  }
  const provenMark = findProvenMark(columns);
  const commonest = comma > point ? 'comma' : 'point';
  const decimalMark = provenMark ?? (point === comma ? usual : commonest);
  const isProven = columns.some(
    ({ numbers, isStored }) =>
      !isStored && numbers.unclear === undefined && numbers.point + numbers.comma > 0,
  );
  const isMarkKnown = isProven || (delimiter === ',' && decimalMark === 'point');
  return { decimalMark, dayOrder, missingWords, told, isMarkKnown, provenMark };
}

function findProvenMark(columns: readonly ColumnSurvey[]): DecimalMark | undefined {
  const clear = columns.filter(
    ({ numbers, probe, isStored }) =>
      !isStored && numbers.unclear === undefined && numbers.count >= probe.length * typeShareMin,
  );
  const marks = (['point', 'comma'] as const).filter((mark) =>
    clear.some(({ numbers }) => numbers[mark] > 0),
  );
  return marks.length === 1 ? marks[0] : undefined;
}

/** Find the type of a column and read its values. */
export function typeColumn(survey: ColumnSurvey, evidence: FileEvidence): Column {
  const { name } = survey;
  const typeNotes: string[] = [];
  const reader = chooseReader(survey, evidence, typeNotes);
  const notes: string[] = [];
  const cells = clearMissing(survey, { isTyped: reader !== null, evidence, notes });
  const { missingCount, counts } = countCells(cells);
  const filledCount = cells.length - missingCount;
  const base = { name, cells, missingCount, distinctCount: counts.size, top: topOf(counts), notes };
  const untyped = { values: null, unreadable: [], unreadableCount: 0 };
  if (filledCount === 0) return { ...base, type: 'empty', ...untyped };
  if (reader !== null) {
    const read = readAll(cells, reader.read);
    // In a short column one odd cell is already more than a tenth.
    const oddMax = Math.max(filledCount * (1 - typeShareMin), filledCount >= 5 ? 1 : 0);
    if (read.unreadableCount <= oddMax) {
      notes.push(...typeNotes);
      return {
        ...base,
        type: reader.type,
        ...read,
        ...(reader.form === undefined ? {} : { form: reader.form }),
        ...(reader.doubt === undefined ? {} : { doubts: [reader.doubt] }),
      };
    }
  } else notes.push(...typeNotes);
  if (notes.length === 0) notes.push(...amountsIn(name, survey.probe));
  const repeats = counts.size <= categoryMax && counts.size <= Math.max(1, filledCount / 2);
  return { ...base, type: repeats ? 'category' : 'text', ...untyped };
}

/** Empties cells that mean "missing", and adds a note for words that might be real values. */
function clearMissing(
  { name, cells, probe, missingWords, ownWord }: ColumnSurvey,
  told: { isTyped: boolean; evidence: FileEvidence; notes: string[] },
): readonly string[] {
  const shapes = new Set(missingWords.size === 0 ? [] : probe.map(shapeOf));
  const kept = new Set<string>();
  for (const word of missingWords) {
    const isLikeOthers = shapes.has(shapeOf(word));
    const isKnown = told.evidence.missingWords.has(word);
    if (told.isTyped || (isKnown && !isLikeOthers)) continue;
    const isTold = told.evidence.told.values?.includes(word) === true;
    if ((isLikeOthers && !isKnown) || isTold) kept.add(word);
    if (isTold) continue;
    told.notes.push(
      kept.has(word)
        ? `“${word}” in “${name}” was read as a value like the others. If it stands for “no value”, say “${word} means nothing” in the question.`
        : countsAsMissing(name, word),
    );
  }
  if (ownWord !== undefined) told.notes.push(countsAsMissing(name, ownWord));
  return cells.map((cell) => {
    const text = cell.trim();
    const isEmpty = isMissing(cell) || text === ownWord || (isMissingWord(cell) && !kept.has(text));
    return isEmpty ? '' : text;
  });
}

function countsAsMissing(name: string, word: string): string {
  return `“${word}” in “${name}” counts as missing. If it is a value, say “${word} is a value” in the question.`;
}

function countCells(cells: readonly string[]): { missingCount: number; counts: Map<string, number> } {
  const counts = new Map<string, number>();
  let missingCount = 0;
  for (const cell of cells) {
    if (cell === '') missingCount += 1;
    else {
      const seen = counts.get(cell);
      if (seen !== undefined) counts.set(cell, seen + 1);
      else if (counts.size < distinctMax) counts.set(cell, 1);
    }
  }
  return { missingCount, counts };
}

function topOf(counts: ReadonlyMap<string, number>): { text: string; count: number }[] {
  const topMax = 12;
  const top: { text: string; count: number }[] = [];
  for (const [text, count] of counts) {
    if (top.length === topMax && count <= top[topMax - 1]!.count) continue;
    let at = top.length;
    while (at > 0 && top[at - 1]!.count < count) at -= 1;
    top.splice(at, 0, { text, count });
    if (top.length > topMax) top.pop();
  }
  return top;
}

interface Reader {
  readonly type: 'number' | 'date' | 'boolean';
  readonly read: (cell: string) => number;
  readonly form?: ColumnForm;
  readonly doubt?: string | undefined;
}

function chooseReader(survey: ColumnSurvey, evidence: FileEvidence, notes: string[]): Reader | null {
  const { name, probe, numbers, dates } = survey;
  const { values = [] } = evidence.told;
  if (probe.length === 0 || probe.some((cell) => values.includes(cell.trim()))) return null;
  const shareOf = (is: (cell: string) => boolean): number => probe.filter(is).length / probe.length;
  if (shareOf((cell) => readBoolean(cell) !== null) >= probeShareMin) {
    return { type: 'boolean', read: (cell) => Number(readBoolean(cell) ?? Number.NaN) };
  }
  if (dates !== null && dates.share >= probeShareMin) return dateReader(survey, dates, evidence, notes);
  const unit = momentUnitOf(name, probe, isDeclaredDate(name, evidence.told));
  if (unit !== undefined) return momentReader(survey, unit, notes);
  if (shareOf(isDigitName) > 0.02 || areCodes(probe)) {
    notes.push(
      `“${name}” holds digits such as “${(probe.find(isDigitName) ?? probe[0]!).trim()}”: read as names, not as numbers.`,
    );
    return null;
  }
  if (numbers.count / probe.length < probeShareMin) return null;
  // `1935-`: from then on. A bank statement has the same form, but with cents.
  if (probe.every((cell) => /\d(?<![.,]\d\d)\s*[-–]\s*$/.test(cell))) return null;
  if (areYears(name, probe) || areMonths(probe)) return yearReader;
  return isOneUnit(survey, notes) ? numberReader(survey, evidence, notes) : null;
}

function dateReader(
  { name, probe }: ColumnSurvey,
  first: DateSurvey,
  { dayOrder, told }: FileEvidence,
  notes: string[],
): Reader {
  const order = told.dayOrder ?? dayOrder;
  const survey = first.unclear === undefined ? first : (surveyDates(probe, order) ?? first);
  const { form, unclear } = survey;
  if (unclear !== undefined && form.order !== told.dayOrder) {
    const why =
      form.order === order ? 'as other dates of the file are' : 'which keeps them together and in order';
    const other = form.order === 'day-first' ? 'month first' : 'day first';
    notes.push(
      `The dates of “${name}” fit more than one order: “${unclear.trim()}” was read ${form.order.replace('-', ' ')}, ${why}. If that is wrong, say “${other}” in the question.`,
    );
  } else if (/^\s*\d+\s*$/.test(probe[0]!)) {
    notes.push(`“${name}”: “${probe[0]!.trim()}” was read as a date.`);
  }
  // A year from 2500 to 2699 belongs to the Buddhist calendar.
  const later = probe.find((cell) => /(?<!\d)2[56]\d\d(?!\d)/.test(toAsciiDigits(cell)));
  if (later !== undefined) {
    notes.push(`“${name}”: the years of “${later.trim()}” and its like were read as Buddhist, 543 ahead.`);
  }
  const isGuessed = unclear !== undefined && form.order !== order;
  const doubt = isGuessed
    ? `“${name}”: “${unclear.trim()}” has two readings, and was read ${form.order.replace('-', ' ')}.`
    : undefined;
  return { type: 'date', read: (cell) => readDateAs(cell, form), form: { kind: 'date', date: form }, doubt };
}

/** Whether the cells are dates without a year, such as `4 Mar` or `5 avril`. */
function areDaysOfYear(probe: readonly string[]): boolean {
  return (surveyDates(probe.map((cell) => `${cell.trim()} 2000`))?.share ?? 0) >= typeShareMin;
}

/** Whether all numbers count the same thing; dollars and euros, or parts and percent, are not added up. */
function isOneUnit({ name, numbers, probe }: ColumnSurvey, notes: string[]): boolean {
  const units = [...numbers.units.keys()].filter((unit) => unit !== '');
  const bare = numbers.units.get('') ?? 0;
  if (units.length === 0) return true;
  if (units.some((unit) => /^\p{L}{3}/u.test(unit)) && areDaysOfYear(probe)) {
    notes.push(`“${name}” holds days without a year, such as “${probe[0]!.trim()}”: read as text.`);
    return false;
  }
  const [unit] = units;
  // Accounts write the sign of their currency in some rows only.
  if (units.length === 1 && (bare === 0 || isCurrency(unit!))) {
    if (!isCurrency(unit!)) notes.push(`“${name}” is in “${unit}”.`);
    return true;
  }
  // `4.8 b`: statistical offices add a suffix to mark provisional values.
  if (bare >= numbers.count / 2 && units.every((unit) => /^[a-jl-z]$/.test(unit))) {
    notes.push(`“${name}”: suffixes after some numbers (${units.join(', ')}) were read as remarks.`);
    return true;
  }
  const told = [...units, ...(bare > 0 ? ['no sign'] : [])].slice(0, 5).join(', ');
  const what = units.every(isCurrency) ? 'currencies' : 'units';
  notes.push(`“${name}” has mixed ${what} (${told}): read as text, since they cannot be put together.`);
  return false;
}

function numberReader(
  { name, numbers, probe, isStored }: ColumnSurvey,
  { decimalMark, told, isMarkKnown, provenMark }: FileEvidence,
  notes: string[],
): Reader {
  const { point, comma, unclear } = isStored ? { point: 1, comma: 0, unclear: undefined } : numbers;
  const commonest = comma > point ? 'comma' : 'point';
  const found = point === comma ? decimalMark : commonest;
  const mark = unclear === undefined ? found : (told.decimalMark ?? provenMark ?? found);
  const other = mark === 'comma' ? 'point' : 'comma';
  if (unclear !== undefined && told.decimalMark === undefined) {
    notes.push(
      `“${name}”: “${unclear}” was read as ${readNumber(unclear, mark)}; if it means ${readNumber(unclear, other)}, say “decimal ${other}s” in the question.`,
    );
  }
  if (point > 0 && comma > 0) {
    notes.push(`“${name}” mixes decimal points and decimal commas; read with decimal ${mark}s.`);
  }
  const read = (cell: string): number => readNumber(cell, mark);
  notes.push(...listAmbiguities(name, probe, read));
  const unit = [...numbers.units.keys()].find((sign) => sign !== '') ?? '';
  const isMarkConfirmed = isMarkKnown && found === decimalMark;
  const isGuessed = unclear !== undefined && told.decimalMark === undefined && !isMarkConfirmed;
  const doubt = isGuessed
    ? `“${name}”: “${unclear}” has two readings, and was read as ${read(unclear)}.`
    : undefined;
  return { type: 'number', read, form: { kind: 'number', mark, unit }, doubt };
}

/** Samples non-empty cells evenly over the column, so that an unusual beginning does not decide its type. */
function spread(cells: readonly string[]): string[] {
  const filled: string[] = [];
  const stride = Math.max(1, Math.ceil(cells.length / probeCells));
  for (let at = 0; at < cells.length && filled.length < probeCells; at += stride) {
    if (!isMissing(cells[at]!)) filled.push(cells[at]!);
  }
  if (filled.length > 0) return filled;
  return cells.filter((cell) => !isMissing(cell)).slice(0, probeCells);
}

/** Parses years and year-month numbers, such as `2024` and `202403`. */
const yearReader: Reader = {
  type: 'date',
  read(cell) {
    const [, year, month = 1] = /^\s*(\d{4})(0[1-9]|1[0-2])?\s*$/.exec(cell) ?? [];
    return year === undefined ? Number.NaN : Date.UTC(Number(year), Number(month) - 1, 1);
  },
  form: { kind: 'date', date: { order: 'year-first', words: null, firstYear: 1970 } },
};

function momentReader({ name, probe }: ColumnSurvey, unit: MomentUnit, notes: string[]): Reader {
  const read = (cell: string): number => momentIn(unit, Number(cell));
  const first = new Date(read(probe[0]!)).toISOString().slice(0, 16).replace('T00:00', '');
  notes.push(`“${name}”: “${probe[0]!.trim()}” was read as the date ${first}.`);
  return { type: 'date', read, form: { kind: 'moment', unit } };
}

function readAll(
  cells: readonly string[],
  read: (cell: string) => number,
): { values: Float64Array; unreadable: { row: number; text: string }[]; unreadableCount: number } {
  const values = new Float64Array(cells.length);
  const unreadable: { row: number; text: string }[] = [];
  let unreadableCount = 0;
  cells.forEach((cell, row) => {
    if (cell === '') {
      values[row] = Number.NaN;
      return;
    }
    const value = read(cell);
    values[row] = value;
    if (!Number.isNaN(value)) return;
    unreadableCount += 1;
    if (unreadable.length < 20) unreadable.push({ row, text: cell.slice(0, 80) });
  });
  return { values, unreadable, unreadableCount };
}
