/** Reads the columns of a file in a share with chosen masks or tables, and recognises dumps. */

import { lstatSync } from 'node:fs';
import { decodeText } from '../../../protocol/text/index.ts';
import { tableName } from '../../documents/client/index.ts';
import { tableOfFile } from '../../masking/mask-file.ts';
import { hasLogName } from '../../masking/rotations.ts';
import { openText } from '../kinds/log/open-text.ts';
import { readWhole } from '../kinds/read-file.ts';
import { readSchema } from '../kinds/sqlite/read-schema.ts';
import { parquetName, tableKind } from '../kinds/table/index.ts';
import { describeParquet } from '../sql/describe-parquet.ts';
import { type Header, hasHeader, identifyTables, proseName } from './find-rows.ts';
import type { ReadableFile } from './formats.ts';
import type { FileShape, TableShape } from './judge-tables.ts';

const proseOrCode =
  /\.(?:mdx?|markdown|rst|org|adoc|tex|svg|[cm]?[jt]sx?|s?css|py|go|rs|rb|php|java|kt|cs|[ch]|[ch]pp|sh|journal)$/i;
/** Files whose text only a costly extraction shows. The extraction may also lose the form of a table. */
const opaqueName =
  /\.(?:rtf|pdf|docx?|odt|pptx?|odp|epub|eml|msg|mbox|mht|mhtml|zip|png|jpe?g|gif|tiff?|webp|bmp)$/i;
const dumpStart =
  /^(?:PRAGMA foreign_keys=OFF;\s+BEGIN TRANSACTION;|-- (?:PostgreSQL database(?: cluster)?|MySQL|MariaDB) dump)/m;
/** The start of a row's data in an SQL dump: `INSERT INTO … VALUES` or `COPY … FROM stdin;`. */
const dumpedRow = /^(?:INSERT INTO \S+ ?(?:\([^()\n]*\) )?VALUES|COPY \S+ .*FROM stdin;)/m;
const wholeBytesMax = 32 * 2 ** 20;
const readMs = 30_000;

/** A new file in these formats needs no consent, unless its text has rows. */
export const isOrdinaryFile = (file: string) => proseOrCode.test(file) || hasLogName(file);

export const hasTables = ({ file, kind }: ReadableFile) =>
  kind === 'database' || kind === 'table' || tableName.test(file) || parquetName.test(file);

/** `headers` are those of the masked tables. @throws Error if the file cannot be read */
export async function readShape(input: ReadableFile, headers: readonly Header[]): Promise<FileShape> {
  const { file, path } = input;
  if (input.kind === 'database') return { file, ...(await readSchema(path)) };
  if (hasTables(input)) return { file, tables: await readColumns(input).catch(() => describeVersion(input)) };

  if (opaqueName.test(file)) return { file, tables: describeVersion(input) };

  const { head, bytes, close } = openText(path);
  close();
  const isLogInTextFile = input.kind === 'log' && /\.txt$/i.test(file);
  const isProse = proseName.test(file) && !isLogInTextFile;
  const whole =
    isProse && bytes <= wholeBytesMax ? decodeText(readWhole(path, wholeBytesMax))?.text : undefined;
  const text = whole ?? head;

  // A manual or a log may quote a statement.
  const hasRows = isOrdinaryFile(file) ? head.search(dumpedRow) === 0 : dumpedRow.test(text);
  if (hasRows || dumpStart.test(text) || hasHeader(text, headers)) {
    return { file, isDump: true, tables: [toUnnamed('dump')] };
  }

  if (!isProse || bytes === 0) return { file, tables: [] };
  if (whole === undefined) return { file, tables: describeVersion(input) };
  return { file, tables: identifyTables(whole, headers).map(toUnnamed) };
}

const toUnnamed = (definition: string): TableShape => ({ name: '', columns: [], definition });

async function readColumns({ file, path }: ReadableFile): Promise<TableShape[]> {
  const name = tableOfFile(file);
  if (/\.(?:xls[xmb]?|ods)$/i.test(file)) {
    const { chooseTable, readSheets } = await import('../../documents/host/tables/open-table.ts');
    return readSheets(readWhole(path, wholeBytesMax))
      .filter(({ records }) => records.some((row) => row.some(Boolean)))
      .map((sheet) => ({
        name,
        columns: chooseTable([sheet], undefined).columns.map(({ column }) => column.name),
      }));
  }

  const [table] = await tableKind.listTables!({ kind: 'table', file, path, modifiedAtMs: 0 });
  const { columns } = await table!.open({
    isForCatalogue: true,
    describeParquet,
    deadlineAtMs: Date.now() + readMs,
  });
  return [{ name, columns: columns.map((column) => column.name) }];
}

/** The consent to a file with unknown content ends at its next edit. */
function describeVersion({ path }: ReadableFile): TableShape[] {
  const { size, mtimeMs } = lstatSync(path);
  return [toUnnamed(`${size} ${mtimeMs}`)];
}
