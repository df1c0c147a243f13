/** Masks a whole text that may contain tables: a file, an earlier version of one, or a command's output. */

import { basename } from 'node:path';
import { delimiters, sniffDelimiter } from '../../analysis/tables/dialect.ts';
import {
  credentialMask,
  type FoundCredential,
  findCredentials,
  type MaskInit,
  maskRanges,
} from './credentials.ts';
import { maskRows } from './mask-rows.ts';
import { createCellJudge } from './masker/secret-cells.ts';

interface Cell {
  readonly start: number;
  readonly end: number;
  readonly value: string;
}

const headRowsMax = 12;
const sampledChars = 16_384;
const sampledLinesMax = 50;
/** A header has names, unlike a line of code or prose with the same delimiter. */
const columnName = /^[\p{L}\d_ .*`#%/-]{0,40}(?: \(.{1,20}\))?$/u;

/** The name by which rules and owners know the table in a file. */
export const tableOfFile = (file: string) => basename(file).replace(/\..*/, '');

/** Line breaks stay. */
export async function maskFile(file: string, text: string, init: MaskInit = {}): Promise<string> {
  return maskRanges(text, await findInFile(file, text, init));
}

/** For rows whose header is not known yet. */
export async function maskSheet(
  file: string,
  records: readonly (readonly string[])[],
  init: MaskInit,
): Promise<string[][]> {
  const cells = records.map((row) => Array.from(row, (value = '') => ({ value })));
  const width = records.reduce((most, { length }) => Math.max(most, length), 0);
  for (const { cell } of judgeRows(file, cells, Math.min(2, width), init)) cell.value = credentialMask;

  const names = { ...init, table: '', columns: Array.from({ length: width }, () => '') };
  const { rows } = await maskRows(
    names,
    cells.map((row) => row.map(({ value }) => value)),
  );
  return rows.map((row) => [...row]);
}

/** The ranges may overlap. */
export async function findInFile(
  file: string,
  text: string,
  init: MaskInit = {},
): Promise<FoundCredential[]> {
  return [...findSecretCells(file, text, init), ...(await findCredentials(text, init))];
}

/** A text is a table if its name or its first lines say so. Any other text may have tables with `|` between cells. */
export function findSecretCells(file: string, text: string, init: MaskInit): FoundCredential[] {
  const lines = text
    .slice(0, sampledChars)
    .replaceAll(/"[^"]*"/g, '')
    .split(/\r\n?|\n/, sampledLinesMax)
    .filter(Boolean);
  const isNamedAsTable = /\.[ct]sv$/i.test(file);
  const candidates = delimiters.filter((delimiter) => isNamedAsTable || looksLikeTable(lines, delimiter));

  if (candidates.length > 0) {
    const delimiter = sniffDelimiter(text, candidates);
    const width = lines.some((line) => line.includes(delimiter)) ? 2 : 1;
    return [...judgeRows(file, splitRows(text, delimiter, 0), width, init)].map(toFound);
  }
  if (!text.includes('|')) return [];
  // A table is a run of lines that contain `|` or are rules such as `+---+`.
  return [...text.matchAll(/(?:^(?:[^|\r\n]*\|.*|[-+]{3,})(?:\r?\n|$))+/gm)].flatMap(
    ({ 0: table, index }) => {
      const header = /^.*\|.*/m.exec(table)?.[0].split('|') ?? [];
      const isTable = header.length > 0 && header.every((column) => columnName.test(column.trim()));
      return isTable ? findInGrid(file, table, init, index) : [];
    },
  );
}

/** For a text that is known to be a table with `|` between its cells. `offset` is added to each position. */
export function findInGrid(file: string, text: string, init: MaskInit, offset = 0): FoundCredential[] {
  return [...judgeRows(file, splitRows(text, '|', offset), text.includes('|') ? 2 : 1, init)].map(toFound);
}

/** The first line has names of columns, and nearly all lines have as many cells. */
function looksLikeTable(lines: readonly string[], delimiter: string): boolean {
  const names = lines[0]?.split(delimiter) ?? [];
  if (names.length < 2 || !names.every((name) => columnName.test(name.trim()))) return false;

  const fullCount = lines.filter((line) => line.split(delimiter).length === names.length).length;
  return fullCount > Math.max(1, 0.8 * lines.length);
}

/** A CSV parser would not give the positions of the cells. */
function* splitRows(text: string, delimiter: string, offset: number): Generator<Cell[]> {
  const plain =
    delimiter === '|' ? String.raw`[^|\r\n]*(?:(?<=\\)\|[^|\r\n]*)*` : String.raw`[^${delimiter}\r\n]*`;
  const field = new RegExp(
    String.raw`( *)(?:"((?:[^"]|""){0,65536})" *|(${plain}))([${delimiter}]|\r\n?|\n|$)`,
    'gy',
  );
  let row: Cell[] = [];

  for (const { 1: indent = '', 2: quoted, 3: bare = '', 4: ending, index } of text.matchAll(field)) {
    const value = quoted ?? bare.trimEnd();
    const quoteLength = quoted === undefined ? 0 : 1;
    const start = offset + index + indent.length + quoteLength;
    row.push({ start, end: start + value.length, value });
    if (ending === delimiter) continue;
    yield row;
    row = [];
  }
}

function* judgeRows<One extends Pick<Cell, 'value'>>(
  file: string,
  rows: Iterable<One[]>,
  width: number,
  init: MaskInit,
) {
  const judgeBy = (columns: readonly string[]) =>
    createCellJudge({ ...init, table: tableOfFile(file), columns });
  const judgePair = judgeBy(['', '']);
  /** Titles may precede a header, and an empty row may or may not end a table. So every likely header applies. */
  const judges = new Map<string, typeof judgePair>();
  let head = { rowCount: 0, nameCount: 0 };

  for (const row of rows) {
    const values = row.map(({ value }) => value);
    const filled = row.filter(({ value }) => value !== '');
    if (filled.length === 0) head = { rowCount: 0, nameCount: 0 };
    if (filled.every(({ value }) => /^[-:+]+$|^sep=$/.test(value))) continue;

    const pair = filled.length === 2 ? judgePair(filled.map(({ value }) => value)) : [];
    for (const { position, field } of pair) yield { cell: filled[position]!, field };
    for (const judge of judges.values()) {
      for (const { position, field } of judge(values)) yield { cell: row[position]!, field };
    }

    head.rowCount += 1;
    if (head.rowCount > headRowsMax) continue;
    const nameCount = new Set(values.filter((value) => /\p{L}/u.test(value))).size;
    if (nameCount <= head.nameCount || nameCount < Math.min(2, width)) continue;
    head.nameCount = nameCount;
    if (pair.length > 0) continue;
    // Beyond the limit, the latest header takes the last place.
    judges.set(judges.size < headRowsMax ? values.join() : '', judgeBy(values));
  }
}

function toFound({ cell, field }: { readonly cell: Cell; readonly field: string }): FoundCredential {
  return { start: cell.start, end: cell.end, kind: 'cell', field };
}
