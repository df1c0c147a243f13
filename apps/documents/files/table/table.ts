/**
 * Reads a table from an arbitrary file. It detects encoding, delimiter, number format and header, notes anything
 * unusual, and refuses non-tables with a reason.
 */

import { parseRecords, sniffDialect } from '../../../../analysis/tables/dialect.ts';
import type { DecimalMark } from '../../../../analysis/tables/numbers.ts';
import { isMissing } from '../../../../analysis/tables/values.ts';
import { readSheets, type Sheet } from '../spreadsheet.ts';
import { fillBlockLabels } from './block-labels.ts';
import { type Column, surveyColumn, typeColumn, weighEvidence } from './column.ts';
import type { Corrections } from './corrections.ts';
import { decodeUnpadded, nameBinary } from './decode.ts';
import { findFooter } from './footer.ts';
import { countFilled, findFrame, hasQuantity, type TableFrame } from './frame.ts';
import { readJsonRecords } from './json-records.ts';
import { nameColumns } from './names.ts';
import { keepRows, labelOf, listRows, type Rows, rowsMax } from './rows.ts';
import { narrowFrame } from './surplus-cells.ts';
import { contradictsTotal, findTotals, isTotalLabel } from './totals.ts';
import { unpack } from './unpack.ts';

export { rowsMax };

export interface Table {
  readonly name: string;
  readonly format: TableFormat;
  readonly columns: readonly Column[];
  readonly rowCount: number;
  /** Record number in the file of each row, the header counted, as a spreadsheet shows it. */
  readonly rowNumbers: Uint32Array;
  /** Rows held, where the table has more; they are spread evenly over it, and their numbers are not known. */
  readonly sampleCount?: number;
  /** Sentences that describe irregularities in the file and how they were handled. */
  readonly notes: readonly string[];
}

export interface TableFormat {
  readonly kind: 'csv' | 'json' | 'sheet';
  readonly encoding: string;
  readonly delimiter: string | null;
  readonly decimalMark: DecimalMark;
  readonly header: boolean;
}

/** Either a table or the reason why the file is none. */
export type TableReading = { readonly table: Table } | { readonly refused: string };

/** 32 MiB: measured 0.7 GB of memory while an agent works on 31 MB (`extras/test/agents/big-csv.ts` measures 10 MB). */
export const tableBytesMax = 32 * 1024 * 1024;
/** The maximum number of columns read. Further ones are reported as unread. */
export const columnsMax = 256;

/** Read any file as a table. Pure and total: no input makes it throw. */
export function readTable(
  file: { readonly name: string; readonly bytes: Uint8Array },
  told: Corrections = {},
): TableReading {
  if (file.bytes.length > tableBytesMax) return { refused: tooLarge(file.name) };
  const unpacked = unpack(file, tableBytesMax);
  if ('refused' in unpacked) return unpacked;
  const reading = readUnpacked({ ...unpacked, name: file.name }, told);
  if ('refused' in reading || unpacked.notes.length === 0) return reading;
  return { table: { ...reading.table, notes: [...unpacked.notes, ...reading.table.notes] } };
}

function tooLarge(name: string): string {
  return `${name} is larger than ${tableBytesMax / 1024 / 1024} MiB`;
}

function readUnpacked(
  file: { readonly name: string; readonly bytes: Uint8Array },
  told: Corrections,
): TableReading {
  const found = readRecords(file);
  if ('refused' in found) return { refused: `${file.name} ${found.refused}` };
  const sizeOf = ({ records }: Records) => records.reduce((sum, row) => sum + row.length, 0);
  const [largest, ...others] = found.toSorted((a, b) => sizeOf(b) - sizeOf(a));
  const names = others.slice(0, 5).map(({ sheet }) => `“${sheet}”`);
  const only = `Only the sheet “${largest!.sheet}” was read; there ${others.length === 1 ? 'is' : 'are'} also ${names.join(', ')}.`;
  return buildTable(file.name, { ...largest!, notes: others.length === 0 ? largest!.notes : [only], told });
}

/** The cells of a text file, or of each sheet. A refusal completes a sentence that begins with the file's name. */
export function readRecords(
  { bytes }: { readonly bytes: Uint8Array },
  { isShared = false } = {},
): readonly Records[] | { readonly refused: string } {
  const decoded = decodeUnpadded(bytes);
  const sheets = readSheets(bytes, isShared) ?? readSheets(decoded?.text ?? '', isShared);
  if (sheets !== null) {
    return 'refused' in sheets
      ? sheets
      : sheets.map((sheet) => ({ ...sheet, notes: [], encoding: 'spreadsheet', kind: 'sheet' }));
  }
  if (decoded === null) return { refused: `is not a table: it is ${nameBinary(bytes)}` };
  const { text, encoding, notes } = decoded;
  const asJson = readJsonRecords(text);
  if (asJson !== null) {
    return 'refused' in asJson ? asJson : [{ ...asJson, notes: [...notes, ...asJson.notes], encoding }];
  }
  const dialect = sniffDialect(text);
  const { records, notes: warnings } = parseRecords(text, dialect, rowsMax + 40);
  return [
    {
      records,
      notes: [...notes, ...warnings],
      warnings,
      delimiter: dialect.delimiter,
      encoding,
      kind: 'csv',
    },
  ];
}

/** The cells of a file, and how they were written. */
export interface Records extends Partial<Omit<Sheet, 'records'>> {
  readonly records: readonly (readonly string[])[];
  readonly notes: readonly string[];
  /** Those of the notes that may change a result. */
  readonly warnings?: readonly string[];
  readonly encoding: string;
  readonly kind: TableFormat['kind'];
  readonly delimiter?: string;
  /** The first record is known to be the header. */
  readonly isNamed?: boolean;
  /** True if the rows are a sample of a larger table. Empty columns are then kept, so that positions match. */
  readonly isSample?: boolean;
  readonly told?: Corrections;
  /** @default {@link columnsMax} */
  readonly columnsMax?: number;
}

/** Where a table lies among its records. Every record is a row, or is named in `notes`. */
export interface Layout {
  readonly frame: TableFrame;
  readonly rows: Rows;
  /** The rows that hold totals of other rows. They are not among `rows`. */
  readonly totals: Rows;
  /** The columns, each with the position of its cells in a record. */
  readonly columns: readonly { readonly at: number; readonly column: Column }[];
  readonly width: number;
  readonly decimalMark: DecimalMark;
  readonly notes: readonly string[];
  /** What may change a result: values that were left out, and guesses about rows. */
  readonly warnings: readonly string[];
  /** Those warnings that name values which were not read. */
  readonly omissions: readonly string[];
}

/** Finds the table among the records, and what its columns hold. Returns `undefined` if all cells are empty. */
export function layOutTable(read: Records): Layout | undefined {
  const { records, hidden, delimiter, offset = 0 } = read;
  const notes = [...read.notes];
  const warnings = [...(read.warnings ?? [])];
  const found: TableFrame =
    read.isNamed === true || read.told?.isNamed === true
      ? { start: 0, first: 1, header: records[0]!, groups: null, units: null, kinds: [], notes: [] }
      : findFrame(records);
  const narrowed = delimiter === ',' ? narrowFrame(records, found) : undefined;
  const frame = narrowed ?? found;
  notes.push(...frame.notes);
  const names = nameColumns(records, frame, {
    notes,
    warnings,
    columnsMax: read.columnsMax ?? columnsMax,
  }).slice(0, narrowed?.kinds.length);
  if (names.length === 0) return undefined;
  // So far, the warnings concern broken quoting and columns beyond the limit.
  const omissions = [...warnings];
  warnings.push(...doubtFrame(records, frame, offset));
  const keptRows = keepRows(records, {
    frame,
    width: names.length,
    notes,
    warnings,
    omissions,
    hidden,
    offset,
    delimiter,
  });
  const namedCount = delimiter === ',' && frame.first > frame.start ? records[frame.start]!.length : Infinity;
  const mayBeSplit = (record: readonly string[]) =>
    countFilled(record.slice(namedCount)) > 0 &&
    // Finds a number such as `12,50` or `1.200,500`, whose comma may have been read as a delimiter.
    /(?:^|,)[^,\d]*\d+(?:\.\d{3})*,\d{2,3}(?!\d)/.test(record.join());
  if (names.length > namedCount && keptRows.records.some(mayBeSplit)) {
    warnings.push(
      'Most rows have more cells than the header has names. If values contain commas without quotation marks, the columns are misread.',
    );
  }
  const choose = (isChosen: (row: number) => boolean): Rows => ({
    ...keptRows,
    records: keptRows.records.filter((_, row) => isChosen(row)),
    numbers: keptRows.numbers.filter((_, row) => isChosen(row)),
  });
  const typed = typeColumns(names, keptRows.records, read);
  const summing = keptRows.numbers.flatMap((number, row) =>
    read.summing?.has(number - offset - 1) ? row : [],
  );
  const left = new Set([...findTotals(typed.columns), ...summing]);
  const footer = findFooter(read.isSample ? [] : typed.columns, left);
  for (const row of footer.isSure ? footer.rows : []) left.add(row);
  const data = choose((row) => !left.has(row));
  const totals = choose((row) => left.has(row));
  const { rows, warning } = fillBlockLabels(data, read.isSample ? [] : totals.numbers, typed.columns);
  const isStruck = (row: number) => read.struck?.has(keptRows.numbers[row]! - offset - 1) === true;
  const remarks = [
    ...describeTotals(totals),
    ...(warning ? [warning] : []),
    ...describeKept(
      'may be a summary, not data',
      choose((row) => !left.has(row) && footer.rows.includes(row)),
    ),
    ...describeKept(
      'has struck-out values',
      choose((row) => !left.has(row) && isStruck(row)),
    ),
  ];
  for (const list of [notes, warnings]) list.push(...remarks);
  if (
    !read.isSample &&
    !footer.isSure &&
    left.has(keptRows.records.length - 1) &&
    contradictsTotal(
      typed.columns,
      [...left].sort((a, b) => a - b),
    )
  ) {
    warnings.push(
      `The rows do not add up to the file’s own total in row ${keptRows.numbers.at(-1)}. Some may be subtotals, rounded or missing.`,
    );
  }
  // A subtotal such as "Feb total" need not add up: it may be outdated, or include hidden rows.
  const hasParts = left.size > 1 || (hidden?.size ?? 0) > 0 || totals.numbers[0]! < rows.numbers.at(-1)!;
  const mayBeSubtotal = (record: readonly string[]) =>
    hasParts || countFilled(record) < countFilled(rows.records[0]!);
  const findLabel = (record: readonly string[]) =>
    record.find(
      (cell) => cell.length < 30 && isTotalLabel(cell) && (isTotalLabel(cell, true) || mayBeSubtotal(record)),
    );
  const doubtful = rows.records.findIndex(findLabel);
  if (doubtful >= 0) {
    warnings.push(
      `Row ${rows.numbers[doubtful]} (“${findLabel(rows.records[doubtful]!)}”) and any like it were counted as data, although the label suggests a total.`,
    );
  }
  const final = left.size === 0 ? typed : typeColumns(names, rows.records, read);
  // A separator at the end of each line, or a table that begins in column B, makes no column.
  const isThere = ({ column, at }: Layout['columns'][number]): boolean =>
    read.isSample === true ||
    rows.records.length === 0 ||
    column.type !== 'empty' ||
    !isMissing(frame.header?.[at] ?? '');
  const columns = final.columns.map((column, at) => ({ column, at })).filter(isThere);
  return {
    frame,
    rows,
    totals,
    columns,
    width: names.length,
    decimalMark: final.decimalMark,
    notes,
    warnings,
    omissions,
  };
}

/** One sentence, if there are any totals. */
export function describeTotals({ records, numbers }: Rows): readonly string[] {
  if (numbers.length === 1) {
    return [`Row ${numbers[0]} is a total (“${labelOf(records[0]!)}”) and was left out.`];
  }
  return numbers.length === 0
    ? []
    : [`${numbers.length} rows are totals (${listRows(numbers)}) and were left out.`];
}

/** One sentence about doubtful rows that stay in the table, if there are any. */
function describeKept(doubt: string, { records, numbers }: Rows): readonly string[] {
  if (numbers.length === 0) return [];
  const labels = records
    .slice(0, 8)
    .map((record) => `“${labelOf(record)}”`)
    .join(', ');
  const subject =
    numbers.length === 1
      ? `Row ${numbers[0]} (${labels})`
      : `Each of ${numbers.length} rows (${listRows(numbers)}: ${labels})`;
  return [`${subject} ${doubt}. It counts unless a query leaves it out.`];
}

/** A wrong guess about the header loses rows, or counts the header as one. */
function doubtFrame(
  records: Records['records'],
  { start, first, header, kinds }: TableFrame,
  offset: number,
): readonly string[] {
  if (header === null && kinds.length > 0) {
    return [`No header was found, so row ${offset + first + 1} is data.`];
  }
  const isRow = (record: readonly string[]) =>
    hasQuantity(record, kinds) && countFilled(record) > Math.max(1, kinds.length / 2);
  const at = records.slice(0, start).findIndex(isRow);
  return at < 0
    ? []
    : [`Row ${offset + at + 1} (“${labelOf(records[at]!)}”) stands above the table and was left out.`];
}

/** The table among the records, for the agents that analyse it. */
export function buildTable(name: string, read: Records): TableReading {
  const layout = layOutTable(read);
  if (layout === undefined) return { refused: `${name} is empty: it has neither a header nor rows` };
  const { frame, rows, decimalMark } = layout;
  const columns = layout.columns.map(({ column }) => column);
  const notes = [...layout.notes, ...gatherNotes(columns)];
  for (const { name: empty } of read.kind === 'sheet' ? columns.filter(({ type }) => type === 'empty') : []) {
    notes.push(
      `“${empty}” is empty; if it holds formulas, save the file in a spreadsheet once to compute them.`,
    );
  }
  const format = {
    kind: read.kind,
    encoding: read.encoding,
    delimiter: read.delimiter ?? null,
    decimalMark,
    header: frame.header !== null,
  };
  const rowNumbers = Uint32Array.from(rows.numbers);
  return { table: { name, format, columns, rowCount: rows.records.length, rowNumbers, notes } };
}

/** Merges equal notes about several columns into one. */
function gatherNotes(columns: readonly Column[]): string[] {
  const said = new Map<string, { note: string; others: string[] }>();
  const kindOf = (note: string): string => note.replace(/“[^”]*”/g, '');
  for (const { name, notes } of columns) {
    for (const [at, note] of notes.entries()) {
      const kind = kindOf(note);
      const key = `${kind}${notes.slice(0, at).filter((note) => kindOf(note) === kind).length}`;
      const known = said.get(key);
      if (known === undefined) said.set(key, { note, others: [] });
      else known.others.push(name);
    }
  }
  return Array.from(said.values(), ({ note, others }) => {
    const named = others.slice(0, 3).map((name) => `“${name}”`);
    const more = others.length > named.length ? ` and ${others.length - named.length} more` : '';
    return others.length === 0 ? note : `${note} The same goes for ${named.join(', ')}${more}.`;
  });
}

/** Infers the type of each column, using the format evidence from all columns. */
export function typeColumns(
  names: readonly string[],
  rows: readonly (readonly string[])[],
  { delimiter, told = {}, stored }: Records,
): { columns: Column[]; decimalMark: DecimalMark } {
  const hints = { usual: delimiter === ';' ? 'comma' : 'point', told, delimiter } as const;
  const missing = new Set(hints.told.missing);
  const textOf = (cell: string | undefined): string =>
    cell === undefined || (missing.size > 0 && missing.has(cell.trim())) ? '' : cell;
  const surveys = names.map((name, index) => ({
    ...surveyColumn(
      name,
      rows.map((record) => textOf(record[index])),
      told,
    ),
    isStored: stored?.has(index) === true,
  }));
  const evidence = weighEvidence(surveys, hints);
  const columns = surveys.map((survey) => typeColumn(survey, evidence));
  return { columns, decimalMark: evidence.decimalMark };
}
