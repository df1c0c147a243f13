/** Turns the rows of a table or a database into entries. */

import { countOf } from '../../../protocol/formatting/count-of.ts';
import {
  isInWindow,
  listSpellings,
  type SourceRecord,
  type TimeWindow,
} from '../../../protocol/sources/index.ts';
import { credentialMask, type MaskInit } from '../../masking/credentials.ts';
import { tableOfFile } from '../../masking/mask-file.ts';
import { chooseTimeFormat, type TimeFormat, type TimeSettings } from '../kinds/log/timestamps.ts';
import type { Entry } from './scan.ts';

export interface TimeColumn {
  readonly position: number;
  readonly format: TimeFormat;
}

interface TimeReader {
  readonly position: number;
  readonly format: Pick<TimeFormat, 'read'>;
}

const timedShareMin = 0.8;
/** A longer cell is a text that mentions a time. */
const timeCharsMax = 64;
const labelCharsMax = 64;

/** The text of a row names its columns without their table, so an allowed `table.column` becomes `column`. */
export function unmaskFor({ file = '', place = '' }: SourceRecord, { unmask = [] }: MaskInit): MaskInit {
  if (unmask.length === 0) return {};
  const prefix = `${/^table ([^,]+)/.exec(place)?.[1] ?? tableOfFile(file)}.`.toLowerCase();
  const own = unmask.filter((field) => field.toLowerCase().startsWith(prefix));
  return { unmask: [...unmask, ...own.map((field) => field.slice(prefix.length))] };
}

/** `undefined` for a table that declares none. A table that is not shared stays unnamed. */
export function toForeignKeys(
  declared: readonly (readonly [column: string, table: string])[],
  isShared: (table: string) => boolean,
): Entry['foreignKeys'] {
  return declared.length === 0
    ? undefined
    : Object.fromEntries(declared.filter(([, table]) => isShared(table)));
}

/** The column to which a time window applies, followed by the columns that say when a row was edited. */
export function chooseTimeColumns<Column extends { readonly name: string }>(
  timed: readonly Column[],
): Column[] {
  return timed.filter(({ name }, at) => at === 0 || /creat|updat|modif|changed/i.test(name));
}

export const describeUntimed = (count: number, column: string) =>
  `${countOf(count, 'row')} without a time in ${column}, left out of the window.`;

/** The same among the columns whose cells have a date and a time of day. */
export function findTimeColumns(
  columns: readonly string[],
  sample: readonly (readonly string[])[],
  writtenAtMs: number,
  settings?: TimeSettings,
): TimeColumn[] {
  const timed = columns.flatMap((name, position) => {
    const cells = sample.map((row) => row[position] ?? '');
    // Account and phone numbers look like Unix times.
    const isNumber = cells.every((cell) => /^[\d.]*$/.test(cell));
    if (
      isNumber &&
      !/time|date|epoch|created|modified|(?:^|_)(?:ts|at)$/i.test(name) &&
      !name.endsWith('At')
    ) {
      return [];
    }
    if (cells.some(({ length }) => length > timeCharsMax)) return [];

    const format = chooseTimeFormat(cells, writtenAtMs, settings);
    return format !== undefined && format.share >= timedShareMin ? { name, position, format } : [];
  });
  return chooseTimeColumns(timed);
}

/** An old row that was edited in the window has the time of that edit. */
export function readRowTime(
  cells: readonly string[],
  times: readonly TimeReader[],
  window: TimeWindow,
): number | undefined {
  const found = times.flatMap(({ position, format }) => format.read(cells[position] ?? '') ?? []);
  return found.find((at) => isInWindow(at, window)) ?? found[0];
}

/** A row's text also has the names of its table and columns, which its cells lack. */
export function toCellNeedles(table: string, needles: readonly string[] | undefined) {
  if (needles?.some((needle) => table.toLowerCase().includes(needle))) return undefined;
  return needles?.flatMap(toCellSpellings);
}

const toCellSpellings = (needle: string) => listSpellings(needle.replace(/^\w+="?|"$/g, ''));

/** An index finds only exact values. */
export function listKeySpellings(identifier: string): string[] {
  return [
    ...new Set(
      toCellSpellings(identifier).flatMap((spelling) => [
        spelling,
        spelling.toLowerCase(),
        spelling.toUpperCase(),
      ]),
    ),
  ];
}

/** Each cell stands beside its column's name, so that a row can be read alone. */
export function describeRow(
  columns: readonly string[],
  cells: readonly string[],
  time: TimeReader | undefined,
): Pick<Entry, 'text' | 'at' | 'values' | 'labels'> {
  const pairs: string[] = [];
  const labels: string[] = [];
  const values = new Map<string, number>();
  for (const [position, cell] of cells.entries()) {
    if (cell === '') continue;
    const name = columns[position] ?? `column${position + 1}`;
    if (cell === credentialMask) {
      pairs.push(`${name}="${credentialMask}"`);
      continue;
    }

    pairs.push(`${name}=${/^[\w.:/@+-]+$/.test(cell) ? cell : JSON.stringify(cell)}`);
    const value = Number(cell.replace(',', '.'));
    if (position === time?.position) continue;
    if (Number.isFinite(value)) values.set(name, value);
    else if (cell.length <= labelCharsMax) labels.push(pairs.at(-1)!);
  }
  return {
    text: pairs.join(' '),
    at: time?.format.read(cells[time.position] ?? ''),
    values,
    labels: labels.join(' '),
  };
}
