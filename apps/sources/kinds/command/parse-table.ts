/** Reads a command's output as a typed table. Its rows are not masked yet, so no error quotes them. */
import { parse as parseCsv } from 'csv-parse/sync';
import { fieldsOf } from '../../../../protocol/fields-of.ts';
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import { type Column, codeColumnTypes, type Gap } from '../../../../protocol/sources/index.ts';
import type { Row } from '../../source.ts';
import { parsePrometheus, prometheusColumns } from './parse-prometheus.ts';
import { columnsMax, type DeclaredColumns, type TableSettings } from './table-settings.ts';

export interface ParsedTable {
  /** Empty if there are no rows, and no columns are declared. */
  readonly columns: readonly Column[];
  readonly rows: readonly Row[];
  readonly gaps?: readonly Gap[];
}

type Settings<Format> = Extract<TableSettings, { format: Format }>;
type ColumnType = DeclaredColumns[string];

const cellsMax = 4_000_000;
/** The most separators that are looked for within one cell. */
const shiftMax = 16;

/** @throws Error if the output does not have the declared form */
export function parseTable(text: string, settings: TableSettings): ParsedTable {
  switch (settings.format) {
    case 'json':
      return readJson(text, settings);
    case 'csv':
      return readCsv(text, settings);
    case 'columns':
      return readColumns(text, settings);
    case 'prometheus':
      return { columns: prometheusColumns, rows: parsePrometheus(text) };
  }
}

/** The last column takes the rest of a line, and a short line has nulls. */
function readColumns(text: string, { columns, separator, skipLines = 0 }: Settings<'columns'>): ParsedTable {
  const names = Object.keys(columns);

  function split(line: string): Row {
    if (separator !== undefined) {
      const cells = line.split(separator);
      const rest = cells.splice(names.length - 1);
      return [...cells, rest.length === 0 ? null : rest.join(separator)];
    }
    const words = [...line.matchAll(/\S+/g).take(names.length)];
    return words.map((word, at) => (at < names.length - 1 ? word[0] : line.slice(word.index).trimEnd()));
  }

  const lines = text
    .split(/\r?\n/)
    .slice(skipLines)
    .filter((line) => line.trim() !== '');
  checkSize(names, lines);
  const { _, ...shown } = columns;
  const table = toTyped(names, lines.map(split), shown);

  const types = Object.values(columns);
  const toWords = (line: string) =>
    separator === undefined ? line.trim().split(/\s+/) : line.split(separator);
  const shiftedCount = lines.filter((line) => isShifted(toWords(line), types)).length;
  if (shiftedCount === 0) return table;

  const problem = `In ${countOf(shiftedCount, 'row')}, a text seems to contain the separator, so later cells are in the wrong columns. Its owner can print that text last, or use JSON or CSV.`;
  return { ...table, gaps: [{ severity: 'unread', text: problem }] };
}

/**
 * Whether a line's words fit their types only if a text takes several of them. Such a row is not repaired, because a wrong
 * guess could move words out of the column `_`.
 */
function isShifted(words: readonly string[], types: readonly ColumnType[]): boolean {
  const surplus = Math.min(shiftMax, words.length - types.length);
  const misfit = surplus > 0 ? types.findIndex((type, at) => !mayHaveType(words[at]!, type)) : -1;
  const wide = misfit < 0 ? -1 : types.lastIndexOf('text', misfit);
  if (wide < 0) return false;

  for (let shift = 1; shift <= surplus; shift += 1) {
    if (types.every((type, at) => at <= wide || mayHaveType(words[at + shift]!, type))) return true;
  }
  return false;
}

function mayHaveType(word: string, type: ColumnType): boolean {
  const value = normaliseCell(word, type);
  if (value === null || type === 'text') return true;
  if (type === 'boolean') return /^(?:true|false|yes|no|[tfyn01])$/i.test(value);
  return type === 'time' ? /^\d{4}-/.test(value) : !Number.isNaN(Number(value));
}

function readCsv(text: string, { columns, separator = ',', skipLines = 0 }: Settings<'csv'>): ParsedTable {
  let records: string[][];
  try {
    const body = text.split('\n').slice(skipLines).join('\n');
    records = parseCsv(body, { delimiter: separator, bom: true, skip_empty_lines: true });
  } catch (error) {
    throw new Error(`line ${Number(fieldsOf(error).lines) + skipLines} of its output is not valid CSV`);
  }

  const names = records.shift() ?? Object.keys(columns ?? {});
  const missing = Object.keys(columns ?? {}).find((name) => !names.includes(name));
  if (missing !== undefined) throw new Error(`its output has no column ${missing}`);
  checkSize(columns === undefined ? names : Object.keys(columns), records);
  return toTyped(names, records, columns);
}

function readJson(text: string, { columns, path }: Settings<'json'>): ParsedTable {
  const objects = parseJsonValues(text).flatMap((value) => {
    const found = path === undefined ? value : readPath(value, path);
    if (found === undefined) throw new Error(`its JSON has no ${path}`);
    return found ?? [];
  });
  if (!objects.every(isObject)) throw new Error('its JSON has a row that is not an object');

  const names = columns === undefined ? [...new Set(objects.flatMap(Object.keys))] : Object.keys(columns);
  checkSize(names, objects);
  const rows = objects.map((object) => names.map((name) => toCell(readPath(object, name))));
  return toTyped(names, rows, columns);
}

/** One document, or one on each line. */
function parseJsonValues(text: string): unknown[] {
  try {
    return [JSON.parse(text, keepLongIntegers)];
  } catch {
    // The text may be JSON Lines.
  }
  try {
    return text
      .split('\n')
      .filter((line) => line.trim() !== '')
      .map((line) => JSON.parse(line, keepLongIntegers));
  } catch {
    throw new Error('its output is not valid JSON');
  }
}

function keepLongIntegers(_key: string, value: unknown, context?: { readonly source?: string }): unknown {
  return Number.isInteger(value) && !Number.isSafeInteger(value) ? (context?.source ?? value) : value;
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const readKey = (value: unknown, key: string) =>
  isObject(value) && Object.hasOwn(value, key) ? value[key] : undefined;

const readPath = (value: unknown, path: string) =>
  readKey(value, path) ?? path.split('.').reduce(readKey, value);

function toCell(value: unknown): string | null {
  if (value === undefined || value === null) return null;
  return typeof value === 'string' ? value.toWellFormed() : JSON.stringify(value);
}

function checkSize(names: readonly string[], rows: readonly unknown[]): void {
  if (names.length > columnsMax) throw new Error(`its output has more than ${columnsMax} columns`);
  if (names.length * rows.length > cellsMax) throw new Error(`its output has more than ${cellsMax} cells`);
  if (names.includes('') || new Set(names.map((name) => name.toLowerCase())).size < names.length) {
    throw new Error('its output has an empty or repeated column name');
  }
}

/** Keeps only the declared columns, if there are any. */
function toTyped(names: readonly string[], rows: readonly Row[], declared?: DeclaredColumns): ParsedTable {
  const chosen = (declared === undefined ? names : Object.keys(declared)).map((name) => {
    const position = names.indexOf(name);
    return {
      name,
      position,
      type: declared?.[name] ?? inferType(rows.flatMap((row) => row[position] || [])),
    };
  });
  return {
    columns: chosen.map(({ name, type }) => ({ name, type: codeColumnTypes[type] })),
    rows: rows.map((row) => chosen.map(({ position, type }) => normaliseCell(row[position] ?? null, type))),
  };
}

/**
 * osquery prints every number as a text. A number that would lose a digit, such as `007` or version `1.10`, stays
 * text.
 */
function inferType(cells: readonly string[]): ColumnType {
  if (cells.length === 0) return 'text';
  if (cells.every((cell) => /^(?:0|-?[1-9]\d{0,17})$/.test(cell))) return 'integer';
  if (cells.every((cell) => Number.isFinite(Number(cell)) && String(Number(cell)) === cell)) return 'number';
  return cells.every((cell) => cell === 'true' || cell === 'false') ? 'boolean' : 'text';
}

/** A value that does not fit its type stays, and the query then reports its column as text. */
function normaliseCell(cell: string | null, type: ColumnType): string | null {
  if (cell === null || type === 'text') return cell;
  const value = cell.trim();
  if (value === '' || value === '-') return null;
  if (type !== 'time') return value.replace(/(?<=\d)%$/, '');

  if (/^\d{1,11}(?:\.\d+)?$/.test(value)) return new Date(Number(value) * 1_000).toISOString();
  // SQL takes a time without a zone as UTC, and a window must agree.
  return /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d:[\d.]+$/.test(value) ? `${value}Z` : value;
}
