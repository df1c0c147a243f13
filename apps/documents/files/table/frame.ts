/** Locates the table within a file: preamble lines, header, a row of units, and footnotes. */
import { isDate, isNumber } from '../../../../analysis/tables/dialect.ts';
import { isMissing, isMissingWord, readBoolean, shapeOf } from '../../../../analysis/tables/values.ts';

type Row = readonly string[];

export interface TableFrame {
  /** The number of records above the table and its header. */
  readonly start: number;
  /** Index of the first record that is a row of data. */
  readonly first: number;
  /** Cells of the header; `null` when the file has none. */
  readonly header: Row | null;
  /** Headings of several columns each, written above the names. */
  readonly groups: Row | null;
  /** Units written below the names. */
  readonly units: Row | null;
  /** The most common cell type of each column. */
  readonly kinds: readonly Kind[];
  readonly notes: readonly string[];
}

type Kind = 'number' | 'date' | 'text' | 'blank';

/** The maximum number of lines searched for the header. Bank exports have about a dozen lines above it. */
const aboveMax = 40;
const sampleRecords = 500;
export const rowNamesNote =
  'The header has one name less than the rows have cells: the first column has none, as R writes it.';

/** Find the table among the records. */
export function findFrame(records: readonly Row[]): TableFrame {
  const notes: string[] = [];
  const width = usualWidth(records.slice(0, sampleRecords));
  const kinds = typedKinds(records.slice(0, sampleRecords), width);
  const start = skipAbove(records, { width, kinds });
  if (start > 0) {
    const count = records.slice(0, start).filter((record) => countFilled(record) > 0).length;
    if (count > 0) notes.push(`${count} line${count === 1 ? '' : 's'} before the table left out.`);
  }
  const body = records.slice(start, start + sampleRecords);
  const above = lastComment(records, start, width);
  if (!hasHeader(body, kinds)) {
    return { start, first: start, header: above, groups: null, units: null, kinds, notes };
  }
  const over = records[start - 1];
  const groups = over !== undefined && over.length === width && countFilled(over) > 1 ? over : null;
  const next = nextFilled(records, start + 1);
  const units = isUnitsRow(records, { at: next, kinds }) ? records[next]! : null;
  if (units !== null) notes.push(`Row ${next + 1} holds units; they stand behind the names.`);
  const first = units === null ? start + 1 : next + 1;
  const names = records[start]!;
  if (!isShifted(names, records.slice(first, first + sampleRecords))) {
    return { start, first, header: names, groups, units, kinds, notes };
  }
  notes.push(rowNamesNote);
  return { start, first, header: ['', ...names], groups, units, kinds, notes };
}

/** Detects a header that is one cell short, as R and pandas write it when the first column holds row names. */
function isShifted(header: Row, rows: readonly Row[]): boolean {
  const width = header.length + 1;
  const full = rows.filter((row) => row.length === width && row.at(-1)!.trim() !== '');
  return header.length > 0 && full.length > rows.length * 0.9;
}

/** The width that explains most cells; the larger one on a tie. */
export function usualWidth(records: readonly Row[]): number {
  const seen = new Map<number, number>();
  for (const record of records) {
    if (countFilled(record) > 0) seen.set(record.length, (seen.get(record.length) ?? 0) + 1);
  }
  let best = { width: 0, score: 0 };
  for (const [width, count] of seen) {
    const score = count * (1 - 0.9 / width);
    if (score > best.score || (score === best.score && width > best.width)) best = { width, score };
  }
  return best.width;
}

export function countFilled(record: Row): number {
  return record.filter((cell) => cell.trim() !== '').length;
}

function kindOf(cell: string | undefined): Kind {
  // Symbols such as `**` and `†` mark a missing value.
  if (cell === undefined || !/[\p{L}\p{N}]/u.test(cell) || isMissing(cell) || isMissingWord(cell)) {
    return 'blank';
  }
  // `2023 votes` is a name.
  if (/^\s*\d+\s+\p{L}{3,}/u.test(cell) && !isDate(cell)) return 'text';
  // `1E+131` is too large to compute with, and no name.
  if (isDate(cell)) return 'date';
  return isNumber(cell) || !Number.isNaN(Number(cell)) ? 'number' : 'text';
}

/** Whether a record has words in every column that otherwise holds numbers or dates. */
export function areNames(record: Row, kinds: readonly Kind[]): boolean {
  const typed = kinds.flatMap((kind, column) => (kind === 'text' ? [] : [kindOf(record[column])]));
  return typed.length > 0 && typed.every((kind) => kind === 'text');
}

/** Whether a record has a number or a date in a column of such values. */
export function hasQuantity(record: Row, kinds: readonly Kind[]): boolean {
  return kinds.some((kind, column) => kind !== 'text' && kindOf(record[column]) === kind);
}

/** Whether a record has a label where the other rows have their date, as the "Closing balance" of a statement does. */
export function hasLabelForDate(record: Row, kinds: readonly Kind[]): boolean {
  const isLabel = (column: number) => kindOf(record[column]) === 'text' && !/\d/.test(record[column]!);
  const labels = kinds.filter((_, column) => isLabel(column));
  return labels.length === 1 && labels[0] === 'date' && kinds[0] === 'date';
}

function isQuantityAt(record: Row, column: number): boolean {
  return ['number', 'date'].includes(kindOf(record[column]));
}

/** Returns the most common cell type of each column, or `text` if the types are mixed. */
function typedKinds(records: readonly Row[], width: number): readonly Kind[] {
  // The names of the columns are no data; one row more or less decides nothing else.
  const wide = records.filter((record) => record.length === width && countFilled(record) > 0);
  const rows = wide.length > 1 ? wide.slice(1) : wide;
  return Array.from({ length: width }, (_, column) => {
    const kinds = rows.map((row) => kindOf(row[column])).filter((kind) => kind !== 'blank');
    return (
      (['number', 'date'] as const).find(
        (kind) => kinds.filter((candidate) => candidate === kind).length > kinds.length * 0.5,
      ) ?? 'text'
    );
  });
}

/** Whether a row has numbers and dates where the table has them, or nothing. */
function isDataLike(record: Row, kinds: readonly Kind[]): boolean {
  return kinds.every((kind, column) => kind === 'text' || [kind, 'blank'].includes(kindOf(record[column])));
}

/** Index of the first record that belongs to the table. */
function skipAbove(
  records: readonly Row[],
  { width, kinds }: { width: number; kinds: readonly Kind[] },
): number {
  let first = 0;
  // `#1001` may be the id of the first row.
  const isRow = (record: Row) => {
    const isFullWidth = width > 1 && record.length === width;
    if (!isFullWidth) return false;
    const startsWithId = /^#\d/.test(record[0]!);
    return startsWithId || (isDataLike(record, kinds) && hasQuantity(record, kinds));
  };
  const isHeader = (at: number) =>
    width > 1 &&
    records[at]!.length === width &&
    /^[#%]$/.test(records[at]![0]!.trim()) &&
    countFilled(records[at]!) > 1;
  while (
    first < records.length &&
    isComment(records[first]!) &&
    !isRow(records[first]!) &&
    !isHeader(first)
  ) {
    first += 1;
  }
  if (first === records.length) return 0;
  if (width <= 1) return first;
  // Key-value lines above a two-column table look like a header. A blank line after them shows that they are not.
  const isSure =
    width > 2 || records.slice(first, first + aboveMax).every((record) => countFilled(record) > 0);
  const second = nextFilled(records, first + 1);
  const isTitle = second < records.length && isNamesRow(records, { at: second, kinds });
  if (isSure && !isTitle && isHeaderLike(records[first]!, width)) return first;
  const limit = Math.min(aboveMax, records.length - 1);
  if (kinds.some((kind) => kind !== 'text')) {
    let rows = 0;
    for (let at = first; at <= limit && rows < 3; at += 1) {
      // Key-value lines above a two-column table look like rows. A blank line separates them from the table.
      const isApart = rows === 0 || countFilled(records[at - 1]!) === 0;
      if (isApart && isNamesRow(records, { at, kinds })) return at;
      if (isFullRow(records[at]!, kinds)) rows += 1;
    }
  }
  let start = first;
  while (start < limit && (countFilled(records[start]!) <= 1 || records[start]!.length < width / 2)) {
    start += 1;
  }
  return start < limit ? start : first;
}

/** Whether a record has a distinct label in each of several columns, which a line of preamble does not. */
function isHeaderLike(record: Row, width: number): boolean {
  return (
    width > 1 &&
    record.length === width &&
    new Set(record.map((cell) => cell.trim())).size === width &&
    record.every((cell) => kindOf(cell) === 'text' && !/:\s*$/.test(cell))
  );
}

function isComment(record: Row): boolean {
  return /^\s*(#|\/\/|%|```)/.test(record[0] ?? '') || (record.length === 1 && record[0]!.trim() === '');
}

/** The last comment names the columns when it is as wide as they are: `#place,value`. */
function lastComment(records: readonly Row[], start: number, width: number): Row | null {
  const last = records[start - 1];
  if (last === undefined || !isComment(last) || last.length !== width || width < 2) return null;
  return [last[0]!.replace(/^\s*(#|\/\/|%)+\s*/, ''), ...last.slice(1)];
}

function isFullRow(record: Row, kinds: readonly Kind[]): boolean {
  return countFilled(record) >= kinds.length && isDataLike(record, kinds);
}

/** Whether a record is a header: it has words in all columns, and data rows follow it. */
function isNamesRow(records: readonly Row[], { at, kinds }: { at: number; kinds: readonly Kind[] }): boolean {
  const record = records[at]!;
  // Empty columns, as beside a table or between its groups, have no names.
  const below = records.slice(at + 1, at + 12);
  const usedCount = kinds.filter((_, column) => below.some((row) => row[column]?.trim())).length;
  if (countFilled(record) < Math.min(kinds.length, Math.max(2, usedCount - 1))) return false;
  const typed = kinds.flatMap((kind, column) => (kind === 'text' ? [] : [record[column] ?? '']));
  const quantities = kinds.flatMap((_, column) => (isQuantityAt(record, column) ? [column] : []));
  const isNamed = typed.every((cell) => cell.trim() === '' || kindOf(cell) === 'text');
  if (!isNamed && (quantities.length === 0 || !areLabels(records.slice(at), quantities, kinds))) return false;
  const second = nextFilled(records, at + 1);
  const from = isUnitsRow(records, { at: second, kinds }) ? second + 1 : second;
  const rows = records.slice(from, from + 12).filter((row) => countFilled(row) > 0);
  return rows.length > 0 && rows.slice(0, 3).every((row) => isDataLike(row, kinds));
}

function nextFilled(records: readonly Row[], from: number): number {
  let at = from;
  while (at < records.length && countFilled(records[at]!) === 0) at += 1;
  return at;
}

/** Whether a record is a row of units, such as `,°C,hPa`. */
function isUnitsRow(records: readonly Row[], { at, kinds }: { at: number; kinds: readonly Kind[] }): boolean {
  const record = records[at];
  if (record === undefined || records.length <= at + 1) return false;
  const typed = kinds.flatMap((kind, column) => (kind === 'text' ? [] : [record[column] ?? '']));
  const others = kinds.flatMap((kind, column) => (kind === 'text' ? [record[column] ?? ''] : []));
  const words = typed.filter((cell) => !isMissing(cell) && !isMissingWord(cell));
  if (words.length === 0 || typed.some((cell) => ['number', 'date'].includes(kindOf(cell)))) return false;
  if (words.some((word) => word.trim().length > 16)) return false;
  const isMarked = (word: string): boolean => /^[[(].*[\])]$|[°%‰µ²³/€$£]/.test(word.trim());
  return (others.length > 0 && others.every((cell) => kindOf(cell) === 'blank')) || words.every(isMarked);
}

/** Whether the first record names the columns. Most files have names: only a first row like the others has none. */
export function hasHeader(records: readonly Row[], kinds: readonly Kind[]): boolean {
  const first = records[0];
  if (first === undefined || countFilled(first) === 0) return false;
  const rest = records.slice(1).filter((record) => countFilled(record) > 0);
  const like = kinds.flatMap((kind, column) =>
    kind !== 'text' && kindOf(first[column]) === kind ? [column] : [],
  );
  const quantities = kinds.flatMap((_, column) => (isQuantityAt(first, column) ? [column] : []));
  if (rest.length === 0) return quantities.length === 0;
  if (quantities.length > 0 && areLabels(records, quantities, kinds)) return true;
  if (like.length > 0 || quantities.length > first.length / 2) return false;
  if (kinds.some((kind) => kind !== 'text')) return true;
  const answers = rest.some((record) => record.some((cell) => readBoolean(cell) !== null));
  return (
    answers || first.every((cell, column) => !rest.some((record) => record[column] === cell && cell !== ''))
  );
}

/** Whether a row of years, months or numbers is a header, as in `store,2022,2023` or `plot,0,1,2`. */
function areLabels(records: readonly Row[], columns: readonly number[], kinds: readonly Kind[]): boolean {
  const [first, ...rest] = records as readonly [Row, ...Row[]];
  const hasName = first.length > columns.length;
  const hasManyColumns = columns.length >= 4;
  if (!hasName && !hasManyColumns) return false;

  const hasUnlikeName = kinds.some((kind, column) => kind === 'text' && isUnlike(column, first, rest));
  const seriesAt = (record: Row): Series | null =>
    seriesOf(
      columns.map((column) => (record[column] ?? '').trim()),
      hasUnlikeName,
    );
  const series = seriesAt(first);
  return series !== null && rest.filter((record) => seriesAt(record) === series).length <= rest.length / 4;
}

/** Whether a column's first cell differs in shape from the rest, like the header `store` above `North` and `South`. */
function isUnlike(column: number, first: Row, rest: readonly Row[]): boolean {
  const shapes = new Set(rest.slice(0, 100).map((record) => shapeOf(record[column] ?? '')));
  return shapes.size <= 3 && !shapes.has(shapeOf(first[column] ?? ''));
}

type Series = 'years' | 'dates' | 'even' | 'rising';

/**
 * Recognises cells that form a series: distinct years or months, or numbers at even steps. With `hasUnlikeName`, any rising
 * steps count.
 */
function seriesOf(cells: readonly string[], hasUnlikeName: boolean): Series | null {
  if (new Set(cells).size < cells.length) return null;
  if (cells.every((cell) => /^(1[89]|20|21)\d\d$/.test(cell))) return 'years';
  if (cells.every((cell) => kindOf(cell) === 'date')) return 'dates';
  const steps = cells.slice(1).map((cell, at) => Number(cell) - Number(cells[at]));
  const [step] = steps;
  if (step === undefined || !steps.every((step) => step > 0)) return null;
  // Any two numbers have one step: `10,20` counts, `127,210` does not.
  const isEven =
    steps.length > 1
      ? steps.every((candidate) => candidate === step)
      : hasUnlikeName && Number(cells[0]) % step === 0;
  if (isEven) return 'even';
  return hasUnlikeName ? 'rising' : null;
}
