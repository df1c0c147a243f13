/**
 * Reads a table from an arbitrary file. It detects encoding, delimiter, number format and header, notes anything
 * unusual, and refuses non-tables with a reason.
 */

import { readSheets } from '../../../../agents/files/spreadsheet.ts';
import { countOf } from '../../../../protocol/count-of.ts';
import { type Column, surveyColumn, typeColumn, weighEvidence } from './column.ts';
import type { Corrections } from './corrections.ts';
import { decodeText, nameBinary } from './decode.ts';
import { parseRecords, sniffDialect } from './dialect.ts';
import { areNames, countFilled, findFrame, type TableFrame, usualWidth } from './frame.ts';
import { readJsonRecords } from './json-records.ts';
import type { DecimalMark } from './numbers.ts';
import { findTotals } from './totals.ts';
import { unpack } from './unpack.ts';
import { isMissing } from './values.ts';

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
/** The maximum number of rows read, which keeps a numeric column at 8 MB. Further rows are reported as unread. */
export const rowsMax = 1_000_000;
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
  const decoded = decodeText(file.bytes);
  const sheet = readSheets(file.bytes) ?? readSheets(decoded?.text ?? '');
  if (sheet !== null)
    return 'refused' in sheet
      ? { refused: `${file.name} ${sheet.refused}` }
      : buildTable(file.name, { ...sheet, encoding: 'spreadsheet', kind: 'sheet', told });
  if (decoded === null) return { refused: `${file.name} is not a table: it is ${nameBinary(file.bytes)}` };
  const { text, encoding, notes } = decoded;
  const asJson = readJsonRecords(text);
  if (asJson !== null)
    return 'refused' in asJson
      ? { refused: `${file.name} ${asJson.refused}` }
      : buildTable(file.name, { ...asJson, notes: [...notes, ...asJson.notes], encoding, told });
  const dialect = sniffDialect(text);
  const parsed = parseRecords(text, dialect, rowsMax + 40);
  const { delimiter } = dialect;
  return buildTable(file.name, {
    records: parsed.records,
    notes: [...notes, ...parsed.notes],
    delimiter,
    encoding,
    kind: 'csv',
    told,
  });
}

/** The cells of a file, and how they were written. */
export interface Records {
  readonly records: readonly (readonly string[])[];
  readonly notes: readonly string[];
  readonly encoding: string;
  readonly kind: TableFormat['kind'];
  readonly delimiter?: string;
  /** The first record is known to be the header. */
  readonly isNamed?: boolean;
  /** True if the rows are a sample of a larger table. Empty columns are then kept, so that positions match. */
  readonly isSample?: boolean;
  readonly told?: Corrections;
}

/** Find the table among the records, and what its columns hold. */
export function buildTable(name: string, read: Records): TableReading {
  const { records } = read;
  const notes = [...read.notes];
  const frame: TableFrame =
    read.isNamed === true || read.told?.isNamed === true
      ? { first: 1, header: records[0]!, groups: null, units: null, kinds: [], notes: [] }
      : findFrame(records);
  notes.push(...frame.notes);
  const names = nameColumns(records, frame, notes);
  if (names.length === 0) return { refused: `${name} is empty: it has neither a header nor rows` };
  const rows = keepRows(records, { frame, width: names.length, notes });
  const hints = { usual: read.delimiter === ';' ? 'comma' : 'point', told: read.told ?? {} } as const;
  const typed = typeColumns(names, rows.records, hints);
  const totals = findTotals(typed.columns);
  if (totals.length > 0) {
    const told = totals.slice(0, 8).map((row) => rows.numbers[row]);
    notes.push(
      totals.length === 1
        ? `Row ${told[0]} is a total (“${rows.records[totals[0]!]!.find((cell) => cell.trim() !== '')}”) and was left out.`
        : `${totals.length} rows are totals (rows ${told.join(', ')}${totals.length > told.length ? ', …' : ''}) and were left out.`,
    );
  }
  const left = new Set(totals);
  const kept = rows.records.filter((_, row) => !left.has(row));
  const final = totals.length === 0 ? typed : typeColumns(names, kept, hints);
  const { decimalMark } = final;
  // A separator at the end of each line, or a table that begins in column B, makes no column.
  const isThere = (column: Column, index: number): boolean =>
    read.isSample === true ||
    kept.length === 0 ||
    column.type !== 'empty' ||
    !isMissing(frame.header?.[index] ?? '');
  const columns = final.columns.filter(isThere);
  notes.push(...gatherNotes(columns));
  for (const { name: empty } of read.kind === 'sheet' ? columns.filter(({ type }) => type === 'empty') : [])
    notes.push(
      `“${empty}” is empty; if it holds formulas, save the file in a spreadsheet once to compute them.`,
    );
  const format = {
    kind: read.kind,
    encoding: read.encoding,
    delimiter: read.delimiter ?? null,
    decimalMark,
    header: frame.header !== null,
  };
  const rowNumbers = Uint32Array.from(rows.numbers.filter((_, row) => !left.has(row)));
  return { table: { name, format, columns, rowCount: kept.length, rowNumbers, notes } };
}

/** Merges equal notes about several columns into one. */
function gatherNotes(columns: readonly Column[]): string[] {
  const said = new Map<string, { note: string; others: string[] }>();
  const kindOf = (note: string): string => note.replace(/“[^”]*”/g, '');
  for (const { name, notes } of columns) {
    for (const [at, note] of notes.entries()) {
      const kind = kindOf(note);
      const key = `${kind}${notes.slice(0, at).filter((one) => kindOf(one) === kind).length}`;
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
function typeColumns(
  names: readonly string[],
  rows: readonly (readonly string[])[],
  hints: { usual: DecimalMark; told: Corrections },
): { columns: Column[]; decimalMark: DecimalMark } {
  const missing = new Set(hints.told.missing);
  const textOf = (cell: string | undefined): string =>
    cell === undefined || (missing.size > 0 && missing.has(cell.trim())) ? '' : cell;
  const surveys = names.map((name, index) =>
    surveyColumn(
      name,
      rows.map((record) => textOf(record[index])),
      hints.told,
    ),
  );
  const evidence = weighEvidence(surveys, hints);
  const columns = surveys.map((survey) => typeColumn(survey, evidence));
  return { columns, decimalMark: evidence.decimalMark };
}

/** Maximum length of a column name. Survey questions often differ only at the end, so the middle is cut. */
const nameCharsMax = 120;

function shorten(text: string): string {
  const half = nameCharsMax / 2 - 1;
  return text.length <= nameCharsMax
    ? text
    : `${text.slice(0, half).trimEnd()} … ${text.slice(-half).trimStart()}`;
}

/** Header cells made distinct and non-empty; as wide as the header or as a usual row, whichever is wider. */
function nameColumns(
  records: readonly (readonly string[])[],
  { first, header, groups, units }: TableFrame,
  notes: string[],
): string[] {
  if (records.every((record) => countFilled(record) === 0)) return [];
  const usual = usualWidth(records.slice(first, first + 5000));
  const wanted = header === null ? Math.max(usual, 1) : Math.max(header.length, usual);
  const width = Math.min(wanted, columnsMax);
  if (wanted > columnsMax) notes.push(`Only the first ${columnsMax} of ${wanted} columns were read.`);
  if (header === null)
    notes.push(
      'No header: the columns are numbered. If there is one, say “the first row is the header” in the question.',
    );
  const seen = new Map<string, number>();
  const doubled = new Set<string>();
  let [group, last] = ['', ''];
  const written = (header ?? []).map((cell) => cell.replace(/\s+/g, ' ').trim());
  const names = Array.from({ length: width }, (_, index) => {
    const own = written[index] ?? '';
    group = (groups?.[index] ?? '').trim() || group;
    // `Response` below one question after another: the question makes the difference.
    const isRepeated = group !== '' && own !== '' && written.filter((name) => name === own).length > 1;
    const unit = isMissing(units?.[index] ?? '') ? '' : units![index]!.trim().replace(/^[[(]|[\])]$/g, '');
    // `Sales` above two columns, `home` and `abroad` below it.
    last = own || (unit === '' ? '' : last);
    const told = isRepeated ? `${group}: ${own}` : last || (groups?.[index] ?? '').trim();
    const base = (told === '' ? `column ${index + 1}` : shorten(told)) + (unit === '' ? '' : ` (${unit})`);
    const times = (seen.get(base) ?? 0) + 1;
    seen.set(base, times);
    if (times > 1) doubled.add(base);
    return times === 1 ? base : `${base} (${times})`;
  });
  for (const base of doubled)
    notes.push(`The header names “${base}” ${seen.get(base)} times; later ones are numbered.`);
  return names;
}

function keepRows(
  records: readonly (readonly string[])[],
  { frame, width, notes }: { frame: TableFrame; width: number; notes: string[] },
): { records: (readonly string[])[]; numbers: number[] } {
  const kept: (readonly string[])[] = [];
  const numbers: number[] = [];
  const odd = { short: 0, long: 0, blank: 0, again: 0 };
  const header = frame.header?.join('\0');
  const end = endOfRows(records, { first: frame.first, width, notes });
  for (let index = frame.first; index < end && kept.length < rowsMax; index += 1) {
    const record = records[index]!;
    if (odd.blank > 0 && countFilled(records[index - 1]!) === 0 && areNames(record, frame.kinds)) {
      notes.push(`Row ${index + 1} begins another table: only the first one was read; save each as a file.`);
      break;
    }
    if (width > 1 && record.every(isMissing)) {
      odd.blank += 1;
      continue;
    }
    if (record[0] === frame.header?.[0] && record.join('\0') === header) {
      // The parts of a long list may each have a title as well.
      if (countFilled(records[index - 1]!) === 1 && numbers.at(-1) === index) {
        kept.pop();
        numbers.pop();
      }
      odd.again += 1;
      continue;
    }
    if (record.length < width) odd.short += 1;
    if (record.length > width && countFilled(record.slice(width)) > 0) odd.long += 1;
    kept.push(record);
    numbers.push(index + 1);
  }
  if (kept.length === rowsMax) notes.push(`Only the first ${rowsMax} rows were read.`);
  if (odd.again > 0) notes.push(`The header stands in ${countOf(odd.again, 'more row')}, left out.`);
  if (odd.blank > 0) notes.push(`${countOf(odd.blank, 'blank row')} skipped.`);
  if (odd.short > 0)
    notes.push(`${countOf(odd.short, 'row')} shorter than the header: the missing cells count as missing.`);
  if (odd.long > 0)
    notes.push(`${countOf(odd.long, 'row')} longer than the header: the surplus cells were left out.`);
  return { records: kept, numbers };
}

/** The maximum number of trailing lines examined for footnotes and sources. */
const belowMax = 20;

/** Returns the index after the last data row, excluding trailing blank lines and footnotes. */
function endOfRows(
  records: readonly (readonly string[])[],
  { first, width, notes }: { first: number; width: number; notes: string[] },
): number {
  let end = records.length;
  while (end > first && isRule(records[end - 1]!)) end -= 1;
  let start = end;
  while (start > first && end - start < belowMax && isNote(records[start - 1]!, width)) start -= 1;
  // Footnotes follow a separator line, or have fewer cells than the data rows.
  const isApart = start > first && records.slice(start, end).some(isRule);
  const below = records.slice(start, end).filter((record) => !isRule(record));
  if (below.length === 0 || !(isApart || below.every((record) => record.length < width))) return end;
  notes.push(`${countOf(below.length, 'line')} below the table left out.`);
  return start;
}

/** Whether a record is empty or a separator line such as `______`. */
function isRule(record: readonly string[]): boolean {
  return record.every((cell) => /^(?:\s*|[_=*-]{3,})$/.test(cell));
}

/** Whether a record is a footnote: blank, a single sentence, or `Source: …`. */
function isNote(record: readonly string[], width: number): boolean {
  const filled = countFilled(record);
  if (width < 2 || isRule(record)) return width > 1;
  const text = record.find((cell) => cell.trim() !== '')!;
  return (
    /^\s*(?:[*†‡]|```|\p{L}[\p{L}\s]{1,20}:)/u.test(text) ||
    (filled === 1 && /\p{L}.*[\s:]|\d\s+\p{L}/u.test(text))
  );
}
