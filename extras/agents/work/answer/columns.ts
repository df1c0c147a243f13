/** Matches words of a question to a table's columns. */

import { deviationOf, meanOf, sortedOf } from '../../../../analysis/statistics.ts';
import { dateWords as calendarOf } from '../../../../analysis/tables/month-names.ts';
import type { Column } from '../../../../apps/documents/files/table/column.ts';
import { levels, money, people, pieces, states } from './lexicon.ts';
import { unitOfColumn } from './units.ts';
import { closeness, questionWords, type Word } from './words.ts';

export type NamedColumn = Readonly<ReturnType<typeof nameColumn>>;

export interface ColumnFind {
  readonly named: NamedColumn;
  /** The quality of the match, from 0 to 1. */
  readonly fit: number;
}

const levelStems = new Set(questionWords(levels).map((word) => word.stem));
const stateStems = new Set(questionWords(states).map((word) => word.stem));
const countedStems = new Set(questionWords(`${money} ${pieces}`).map((word) => word.stem));

/** Whether the text is a word for a measured quantity, such as "price" or "level". */
export function isMeasure(text: string): boolean {
  const [word] = questionWords(text);
  return word !== undefined && (levelStems.has(word.stem) || countedStems.has(word.stem));
}

export function nameColumns(columns: readonly Column[]): readonly NamedColumn[] {
  const named = columns.filter((column) => column.type !== 'empty').map(nameColumn);
  return [...named, ...multiply(named)];
}

/** Adds a derived revenue column if the table has a quantity and a price. */
function multiply(columns: readonly NamedColumn[]): readonly NamedColumn[] {
  const counted = columns.filter((column) => column.isQuantity && !column.isLevel);
  const sold = findHinted(pieces.split(' '), counted)?.named;
  const price = findHinted(['price'], columns)?.named;
  if (sold === undefined || price === undefined || findHinted(money.split(' '), counted)) return [];
  const values = price.column.values!.map((value, row) => value * sold.column.values![row]!);
  const column = { ...price.column, name: `${sold.column.name} × ${price.column.name}`, values };
  return [
    {
      ...price,
      column,
      asWritten: column.name,
      words: questionWords('revenue'),
      isKey: false,
      isLevel: false,
      isProduct: true,
    },
  ];
}

function nameColumn(written: Column) {
  const column = asDates(written, questionWords(written.name));
  const { name, type, cells, missingCount, distinctCount, top } = column;
  const unit = unitOfColumn(column);
  const all = questionWords(name.replace(/[([].*?[)\]]/g, ' '));
  const isNamedUnit = unit !== undefined && all.length > 1 && unitOfColumn({ ...column, cells: [] }) === unit;
  const words = isNamedUnit && !/[)\]]\s*$/.test(name) ? all.slice(0, -1) : all;
  const filled = cells.length - missingCount;
  const isKey = filled > 1 && distinctCount === filled;
  const isNumbering =
    isSerial(column) ||
    /(?:^|[^\p{L}])(?:id|nr|no|code|zip|number|index|key|(?<!per.)ye?a?r)\.?$/iu.test(name);
  const isBinary = type === 'number' && distinctCount === 2 && top.every(({ text }) => /^[01]$/.test(text));
  const isFlag = type === 'boolean' || isBinary;
  const isProduct = name.includes(' × ');
  const isSum = isProduct || words.some((word) => /^(?:total|sum|amount|count|number)$/.test(word.plain));
  const isOfEach = words.some((word) => word.plain === 'unit' || levelStems.has(word.stem));
  const isNumber = type === 'number' && !isNumbering && !isFlag;
  return {
    column,
    unit,
    isFlag,
    isProduct,
    /** No two rows have the same. */
    isKey,
    /** Numbers of orders, years, codes. */
    isNumbering,
    /** The column's name as written, joined into one word. */
    asWritten: joinWords(questionWords(written.name)),
    /** The words of the column's name, without the unit. */
    words: words.length === 0 ? questionWords(name) : words,
    /** Numbers that count or measure something. */
    isQuantity: isNumber,
    /** Adding its values up means nothing: prices, temperatures. */
    isLevel:
      unit?.includes('/') === true ||
      /\d\s*[-–]\s*\d/.test(name) ||
      (!isSum && (isOfEach || (isNumber && isSteady(column, words)))),
    isState: isNumber && words.some((word) => stateStems.has(word.stem)),
    /** Months without their year. */
    isMonths: type === 'date' && /text|category/.test(written.type),
  };
}

/**
 * Whether a column holds serial numbers that increase every few rows, such as the numbers of receipts with several
 * lines.
 */
function isSerial({ values, type }: Column): boolean {
  if (type !== 'number' || values!.length < 12 || values!.some((value) => value % 1 !== 0)) return false;
  const steps = values!.slice(1).map((value, row) => value - values![row]!);
  return (
    steps.every((step) => step >= 0 && step <= 5) &&
    steps.includes(0) &&
    steps.filter((step) => step === 1).length > 8
  );
}

/**
 * Whether the column holds a nearly constant level, such as a CO₂ concentration, that should not be summed. Plural
 * names count as summable.
 */
function isSteady({ values }: Column, words: readonly Word[]): boolean {
  const known = sortedOf(values!);
  if (known.length < 12 || known[0]! <= 0 || words.some((word) => countedStems.has(word.stem))) return false;
  return !words.at(-1)!.plain.endsWith('s') && deviationOf(known) < 0.1 * meanOf(known);
}

/** Reinterprets a column of month names or plain year numbers as dates. */
function asDates(column: Column, words: readonly Word[]): Column {
  const read = column.type === 'number' ? readYear(column, words) : readMonth;
  const isText = /text|category/.test(column.type);
  if (read === undefined || !(isText || column.type === 'number')) return column;
  if (column.top.length === 0 || column.top.some(({ text }) => Number.isNaN(read(text)))) return column;
  const values = Float64Array.from(column.cells, (cell) => (cell === '' ? Number.NaN : read(cell)));
  return { ...column, type: 'date', values };
}

function readMonth(cell: string): number {
  const month = calendarOf('en').months.get(cell.toLowerCase());
  return month === undefined ? Number.NaN : Date.UTC(1970, month - 1);
}

/** Returns a parser if the column holds years: "1987", or "87" if its name says so. Prices and counts are excluded. */
function readYear({ name, values }: Column, words: readonly Word[]): ((cell: string) => number) | undefined {
  const isCounted = words.some((word) => levelStems.has(word.stem) || countedStems.has(word.stem));
  const isWithin = (least: number, most: number): boolean =>
    values!.every((value) => !(value < least || value > most || value % 1 !== 0) || Number.isNaN(value));
  let first: number | undefined;
  if (isWithin(1500, 2100)) first = 0;
  else if (/year|yr/i.test(name) && isWithin(0, 99)) first = 1900;

  return isCounted || first === undefined ? undefined : (cell) => Date.UTC(first + Number(cell), 0);
}

/** The minimum match quality for a phrase to name a column. */
const fitMin = 0.5;
/** Matches whose qualities differ by less than this count as a tie. */
const tieMax = 0.02;

/** Columns that all of these words may name, the likeliest first. */
export function findColumns(asked: readonly Word[], columns: readonly NamedColumn[]): readonly ColumnFind[] {
  return columns
    .map((named) => ({ named, fit: joinWords(asked) === named.asWritten ? 1 : fitOf(asked, named.words) }))
    .filter(({ fit }) => fit >= fitMin)
    .sort((a, b) => b.fit - a.fit || Number(isTotal(b)) - Number(isTotal(a)));
}

/** If several cost columns match, prefer the total. */
const isTotal = ({ named }: ColumnFind): boolean => named.words.some((word) => word.plain === 'total');

function fitOf(asked: readonly Word[], named: readonly Word[]): number {
  const [said = '', name = '', beginning = ''] = [asked, named, asked.slice(0, -1)].map(joinWords);
  // "GDP per capita" for `gdpPercap`.
  if (asked.length > named.length) return said.startsWith(name) && name.length > beginning.length ? 0.9 : 0;
  const left = [...named];
  let total = 0;
  for (const word of asked) {
    const fits = left.map((candidate) => closeness(word, candidate));
    const best = Math.max(...fits);
    if (best === 0) return 0;
    total += best;
    left.splice(fits.indexOf(best), 1);
  }
  return (total / asked.length) * (0.6 + (0.4 * asked.length) / named.length);
}

const joinWords = (words: readonly Word[]): string => words.map((word) => word.plain).join('');

/** Returns the best match that satisfies `fits`, or `undefined` if there is a tie. */
export function pickColumn(
  finds: readonly ColumnFind[],
  fits: (named: NamedColumn) => boolean = () => true,
): NamedColumn | undefined {
  const fitting = finds.filter(({ named }) => fits(named));
  const tied = fitting
    .filter((columnFind) => columnFind.fit >= fitting[0]!.fit - tieMax)
    .map((columnFind) => columnFind.named);
  if (tied.length < 2) return tied[0];
  // If both `customer_id` and `customer_name` match, show the name.
  const names = tied.filter((candidate) => candidate.words.some((word) => word.plain === 'name'));
  const spoken = names.length === 1 ? names : tied.filter((candidate) => !candidate.isNumbering);
  return spoken.length === 1 ? spoken[0] : undefined;
}

/**
 * Finds the quantity or date column that the first known hint refers to, and whether its order is inverted. See
 * `adjectives`.
 */
export function findHinted(hints: readonly string[], columns: readonly NamedColumn[]) {
  for (const hint of hints) {
    const dates = hint === '@date' ? columns.find((column) => column.column.type === 'date') : undefined;
    if (dates !== undefined) return { named: dates, isTurned: false };
    const asked = questionWords(hint);
    const found = findColumns(asked, columns).find(({ named, fit }) => {
      // Match only the first or last word of a name: `vacation_days_left` is not a duration.
      const isHead = [named.words[0]!, named.words.at(-1)!].some((word) => closeness(asked[0]!, word) > 0);
      const isTold = named.isQuantity || hint === 'year' || (/^[-@]/.test(hint) && !named.isKey);
      // "Sold best" refers to quantity, unless the table has a revenue column.
      const isOwn = !named.isProduct || hints[0] === 'revenue' || !hints.includes('*');
      return fit >= 0.6 && isHead && isTold && isOwn;
    });
    if (found !== undefined) return { named: found.named, isTurned: hint.startsWith('-') };
  }
  return undefined;
}

/** The column that "how much" or "bought the most" refers to by default: an amount of money, or a quantity of goods. */
export function usualQuantity(columns: readonly NamedColumn[], isOfGoods = false): NamedColumn | undefined {
  const quantities = columns.filter((column) => column.isQuantity && !column.isProduct);
  if (quantities.length === 1) return quantities[0];
  const counted = quantities.filter((quantity) => !quantity.isLevel);
  const inPieces = findHinted(pieces.split(' '), counted);
  const inMoney = findHinted(money.split(' '), counted);
  const known = isOfGoods ? (inPieces ?? inMoney) : (inMoney ?? inPieces);
  return (known ?? findHinted(money.split(' '), quantities))?.named;
}

/** The column of persons' names. */
export function findPeople(columns: readonly NamedColumn[]): NamedColumn | undefined {
  const names = columns.filter((column) => /text|category/.test(column.column.type));
  return questionWords(people)
    .map((word) => {
      const fitMin = word.plain === 'name' ? 0.95 : 0.8;
      return pickColumn(findColumns([word], names).filter((column) => column.fit >= fitMin));
    })
    .find((named) => named !== undefined);
}

/**
 * The column that best labels a row: a name, an id such as an invoice number, or else the most distinctive text column.
 */
export function nameOfRows(columns: readonly NamedColumn[], noun = ''): NamedColumn | undefined {
  const [asked] = questionWords(noun);
  const all = columns.filter((column) => /text|category/.test(column.column.type));
  const known =
    all.find((candidate) => /^(?:full |first )?(?:name|title)$/i.test(candidate.column.name)) ??
    all.find((candidate) => candidate.words.some((word) => word.stem === asked?.stem));
  if (known !== undefined) return known;
  const texts = all.filter((candidate) => !candidate.isNumbering);
  // Without a text column, rows are labelled by their date.
  if (texts.length === 0) return columns.find((column) => column.column.type === 'date');
  // "SKU1001" is no name.
  const names = texts.filter(({ column }) => column.top.some(({ text }) => !/^\S*\d\S*$/.test(text)));
  return (
    texts.find((text) => /name|title/i.test(text.column.name)) ??
    (names.length > 0 ? names : texts).toSorted((a, b) => b.column.distinctCount - a.column.distinctCount)[0]
  );
}
