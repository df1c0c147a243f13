/** Divides the attachments of `ask --each --vote` into units of work that are done, saved and resumed as a whole. */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import {
  type AttachedFile,
  checkAttachments,
  mediaTypeOfName,
} from '../../apps/documents/files/attachments.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { ItemKind } from '../../protocol/job/messages.ts';
import { isTableName, readRows } from './read-rows.ts';

/** The name and the value of each column of a table's row. */
type Cells = ReadonlyMap<string, string>;

/** One line or row, or one file, whose items the agents list themselves. */
export type Unit = { readonly place: string; readonly digest: string } & (
  | { readonly text: string; readonly cells?: Cells | undefined }
  | { readonly file: AttachedFile }
);

export const unitsMax = 20_000;
/** 20,000 lines of 5 KB. */
const fileBytesMax = 100 * 2 ** 20;

/** @throws AmpError AMP-1502 for a file that cannot be read, and for too many or no items */
export async function listUnits(
  paths: readonly string[],
  kind: ItemKind,
  note: (line: string) => void,
): Promise<readonly Unit[]> {
  const units: Unit[] = [];
  for (const file of checkAttachments(paths, unitsMax)) {
    if (file.bytes > fileBytesMax)
      throw new AmpError('AMP-1502', `${file.path} is larger than ${fileBytesMax / 2 ** 20} MiB. Split it.`);
    const bytes = readFileSync(file.path);
    if (kind !== 'line') units.push({ place: file.name, digest: hash('sha256', bytes), file });
    else
      for (const [place, text, cells] of await listLines(file, bytes, note))
        if (text.trim() !== '')
          units.push({ place: `${file.name}, ${place}`, digest: hash('sha256', text), text, cells });
    if (units.length > unitsMax)
      throw new AmpError(
        'AMP-1502',
        `One run labels at most ${unitsMax.toLocaleString('en')} items. Split the input.`,
      );
  }
  if (units.length === 0) throw new AmpError('AMP-1502', 'The attached files have no items.');
  return units;
}

/** Excel's format "Unicode Text": a `.txt` file in UTF-16, with tabs between its cells. */
const isUnicodeText = (bytes: Buffer) => /^\ufeff[^\t\r\n]+\t/.test(bytes.toString('utf16le', 0, 1_000));

async function listLines(
  { path, name }: AttachedFile,
  bytes: Buffer,
  note: (line: string) => void,
): Promise<(readonly [place: string, text: string, cells?: Cells | undefined])[]> {
  if (isTableName(name) || isUnicodeText(bytes)) {
    const [columns = [], ...rows] = readRows(path, bytes);
    note(
      `Each row of ${name} is one item. Its first row names the columns: ${columns.join(', ').slice(0, 200)}`,
    );
    const describe = (row: readonly string[]) =>
      columns.length === 1
        ? row[0]!
        : row.flatMap((cell, at) => (cell === '' ? [] : `${columns[at] ?? ''}: ${cell}`)).join('; ');
    const cellsOf = (row: readonly string[]) =>
      columns.length === 1
        ? undefined
        : new Map(
            columns.map((column, at) => [
              columns.indexOf(column) === at ? column : `${column} ${at + 1}`,
              row[at] ?? '',
            ]),
          );
    return rows.map((row, at) => [`row ${at + 2}`, describe(row), cellsOf(row)] as const);
  }
  const { readAttachment } = await import('../../apps/llm/agent/index.ts');
  const { attachmentReader } = await import('../../apps/documents/host/attachment-reader.ts');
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
  if (block === undefined || problem !== undefined)
    throw new AmpError('AMP-1502', `${path} cannot be read whole: it ${problem?.reason ?? 'has no text'}.`);
  return block.text.split(/\r\n?|\n/).map((text, at) => [`line ${at + 1}`, text] as const);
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
