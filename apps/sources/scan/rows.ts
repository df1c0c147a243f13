/** Turns the rows of a table or a database into entries. */

import type { SourceRecord } from '../../../protocol/sources/index.ts';
import { credentialMask, type MaskInit } from '../../host/release/credentials.ts';
import { tableOfFile } from '../../host/release/mask-file.ts';
import { chooseTimeFormat, type TimeFormat } from '../kinds/log/timestamps.ts';
import type { Entry } from './scan.ts';

export interface TimeColumn {
  readonly position: number;
  readonly format: TimeFormat;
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

/** The first column whose cells have a date and a time of day. */
export function findTimeColumn(
  columns: readonly string[],
  sample: readonly (readonly string[])[],
  writtenAtMs: number,
): TimeColumn | undefined {
  for (const [position, name] of columns.entries()) {
    const cells = sample.map((row) => row[position] ?? '');
    // Account and phone numbers look like Unix times.
    const isNumber = cells.every((cell) => /^[\d.]*$/.test(cell));
    if (isNumber && !/time|date|epoch|(?:^|_)(?:ts|at)$/i.test(name)) continue;
    if (cells.some(({ length }) => length > timeCharsMax)) continue;

    const format = chooseTimeFormat(cells, writtenAtMs);
    if (format !== undefined && format.share >= timedShareMin) return { position, format };
  }
  return undefined;
}

/** Each cell stands beside its column's name, so that a row can be read alone. */
export function describeRow(
  columns: readonly string[],
  cells: readonly string[],
  time: { readonly position: number; readonly format: Pick<TimeFormat, 'read'> } | undefined,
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
