/** Divides the attachments of `ask --each --vote` into units of work that are done, saved and resumed as a whole. */

import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { type AttachedFile, mediaTypeOfName } from '../../apps/documents/files/attachments.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { ItemKind } from '../../protocol/job/messages.ts';
import { decodeText } from '../../protocol/text/index.ts';
import { readAttachFlag } from '../ask/attach.ts';
import { isTableName, readItemRows } from './read-rows.ts';

/** The name and the value of each column of a table's row. */
type Cells = ReadonlyMap<string, string>;

/** One line or row, or one file, whose items the agents list themselves. */
export type Unit = { readonly place: string; readonly digest: string } & (
  | { readonly text: string; readonly cells?: Cells | undefined }
  | { readonly file: AttachedFile }
);

interface UnitsInit {
  readonly kind: ItemKind;
  /** The columns of a table that the LLMs read. @default all */
  readonly columns?: readonly string[] | undefined;
  readonly encoding?: string | undefined;
  readonly note: (line: string) => void;
}

const textName = /^[^.]*$|\.(?:txt|log|md|jsonl|ndjson|csv|tsv)$/i;

export const unitsMax = 20_000;
/** 20,000 lines of 5 KB. */
const fileBytesMax = 100 * 2 ** 20;

/** @throws AmpError AMP-1502 for a file that cannot be read, and for too many or no items */
export async function listUnits(paths: readonly string[], init: UnitsInit): Promise<readonly Unit[]> {
  const units: Unit[] = [];
  function add(unit: Unit): void {
    units.push(unit);
    if (units.length > unitsMax) throw tooMany();
  }
  for (const file of await readAttachFlag(paths, unitsMax)) {
    if (file.bytes > fileBytesMax) {
      throw new AmpError('AMP-1502', `${file.path} is larger than ${fileBytesMax / 2 ** 20} MiB. Split it.`);
    }
    const bytes = readFileSync(file.path);
    if (init.columns !== undefined && (init.kind !== 'line' || !isTable(file.name, bytes))) {
      throw new AmpError(
        'AMP-1502',
        `--columns needs --each line and a table, which ${file.name} is not read as.`,
      );
    }
    if (init.kind !== 'line') {
      add({ place: file.name, digest: hash('sha256', bytes), file });
    } else {
      for await (const [place, text, cells] of listLines(file, toUtf8(file.name, bytes, init), init)) {
        if (text.trim() !== '') {
          add({ place: `${file.name}, ${place}`, digest: hash('sha256', text), text, cells });
        }
      }
    }
  }
  if (units.length === 0) throw new AmpError('AMP-1502', 'The attached files have no items.');
  return units;
}

/** Converts a text file that is not in Unicode, and names an uncertain guess before any item is sent. */
function toUtf8(name: string, bytes: Buffer, { encoding, note }: UnitsInit): Buffer {
  const decoded = textName.test(name) ? decodeText(bytes, encoding) : null;
  if (decoded === null || (decoded.encoding.startsWith('utf') && decoded.notes.length === 0)) return bytes;

  for (const doubt of decoded.notes) note(`${name}: ${doubt}`);
  return Buffer.from(decoded.text);
}

/** Excel's format "Unicode Text": a `.txt` file in UTF-16, with tabs between its cells. */
const isUnicodeText = (bytes: Buffer) => /^\ufeff[^\t\r\n]+\t/.test(bytes.toString('utf16le', 0, 1_000));

const isTable = (name: string, bytes: Buffer) => isTableName(name) || isUnicodeText(bytes);
const tooMany = () =>
  new AmpError('AMP-1502', `One run labels at most ${unitsMax.toLocaleString('en')} items. Split the input.`);

/** Counts lines in the bytes, because a parsed file takes many times its size. Titles and totals may add some. */
function hasTooManyLines(name: string, bytes: Buffer): boolean {
  if (!textName.test(name)) return false;
  const quote = 0x22;
  const hasQuotes = isTable(name, bytes);
  const step = bytes[0] === 0xff && bytes[1] === 0xfe ? 2 : 1;
  let count = 0;
  let isQuoted = false;
  let isFilled = false;
  for (let at = 0; at + step <= bytes.length && count <= 2 * unitsMax; at += step) {
    const code = step === 1 ? bytes[at]! : bytes.readUInt16LE(at);
    if (code === quote && hasQuotes) {
      isQuoted = !isQuoted;
    } else if ((code === 0x0a || code === 0x0d) && !isQuoted) {
      count = count + Number(isFilled);
      isFilled = false;
    }
    // Spreadsheets save empty rows as commas or semicolons.
    else {
      isFilled ||= code > 0x20 && code !== 0x2c && code !== 0x3b;
    }
  }
  return count > 2 * unitsMax;
}

async function* listLines(
  { path, name }: AttachedFile,
  bytes: Buffer,
  { columns: wanted, note }: UnitsInit,
): AsyncGenerator<readonly [place: string, text: string, cells?: Cells | undefined]> {
  if (hasTooManyLines(name, bytes)) throw tooMany();
  if (isTable(name, bytes)) {
    const { columns, headerAt, rows, totals } = readItemRows(path, bytes);
    const findColumn = (given: string) => {
      const at = columns.findIndex((column) => column.trim().toLowerCase() === given.toLowerCase());
      if (at >= 0) return at;
      throw new AmpError(
        'AMP-1502',
        `${name} has no column "${given}". It has ${columns.join(', ').slice(0, 500)}.`,
      );
    };
    const chosen = wanted?.map(findColumn);
    note(
      `Each row of ${name} is one item. ${headerAt === 0 ? 'Its first row' : `Row ${headerAt + 1}`} names the columns: ${columns.join(', ').slice(0, 200)}`,
    );
    if (totals.length > 0) {
      note(`These rows of ${name} are totals, and no items: ${totals.join(', ').slice(0, 200)}`);
    }
    const describe = (row: readonly string[]) =>
      (chosen ?? columns).length === 1
        ? (row[chosen?.[0] ?? 0] ?? '')
        : (chosen ?? [...row.keys()])
            .flatMap((at) => (row[at] ? `${columns[at] ?? ''}: ${row[at]}` : []))
            .join('; ');
    const cellsOf = (row: readonly string[]) =>
      columns.length === 1
        ? undefined
        : new Map(
            columns.map((column, at) => [
              columns.indexOf(column) === at ? column : `${column} ${at + 1}`,
              row[at] ?? '',
            ]),
          );
    const empty = rows.filter(({ cells }) => describe(cells).trim() === '' && cells.join('').trim() !== '');
    if (empty.length > 0) {
      note(
        `These rows of ${name} are empty in the chosen columns, and no items: ${empty
          .map(({ number }) => number)
          .join(', ')
          .slice(0, 200)}`,
      );
    }
    for (const { number, cells } of rows) yield [`row ${number}`, describe(cells), cellsOf(cells)];
    return;
  }
  const { readAttachment } = await import('../../apps/llm/agent/index.ts');
  const { attachmentReader } = await import('../../apps/sources/attachment-reader.ts');
  const reference = {
    name,
    mediaType: mediaTypeOfName(name),
    sha256: hash('sha256', bytes),
    bytes: bytes.length,
  };
  const { block, unread } = await readAttachment(reference as never, async () => bytes, {
    models: [],
    attachmentReader,
  });
  const problem = unread.find(({ isMinor }) => !isMinor);
  if (block === undefined || problem !== undefined) {
    throw new AmpError('AMP-1502', `${path} cannot be read whole: it ${problem?.reason ?? 'has no text'}.`);
  }
  let number = 0;
  for (const [, text = ''] of block.text.matchAll(/([^\r\n]*)(?:\r\n?|\n|$)/g)) {
    number += 1;
    if (text !== '') yield [`line ${number}`, text];
  }
}

/** Appends the columns of the attached tables to the rows of `labels.csv`, so that a person can join the two. */
export function appendInputColumns(
  [header, ...rows]: readonly string[][],
  units: readonly Unit[],
): string[][] {
  const cells = new Map(
    units.flatMap((unit) => ('cells' in unit && unit.cells ? [[unit.place, unit.cells]] : [])),
  );
  const columns = [...new Set(cells.values().flatMap((own) => own.keys()))];
  return [
    [...header!, ...columns.map((column) => `input: ${column}`)],
    ...rows.map((row) => [...row, ...columns.map((column) => cells.get(row[0]!)?.get(column) ?? '')]),
  ];
}
