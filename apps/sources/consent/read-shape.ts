/** Reads the columns of a file in a share with chosen masks or tables, and recognises dumps. */

import { lstatSync } from 'node:fs';
import { tableName } from '../../documents/client/index.ts';
import { tableOfFile } from '../../host/release/mask-file.ts';
import { normalizeField } from '../../host/release/masker/fields.ts';
import { hasLogName } from '../../host/release/rotations.ts';
import { openText } from '../kinds/log/open-text.ts';
import { readWhole } from '../kinds/read-file.ts';
import { readSchema } from '../kinds/sqlite/read-schema.ts';
import { parquetName, tableKind } from '../kinds/table/index.ts';
import { describeParquet } from '../sql/describe-parquet.ts';
import type { ReadableFile } from './formats.ts';
import type { FileShape, TableShape } from './judge-tables.ts';

const proseOrCode =
  /\.(?:mdx?|markdown|rst|org|adoc|tex|rtf|pdf|docx?|odt|pptx?|odp|epub|eml|png|jpe?g|gif|svg|[cm]?[jt]sx?|s?css|py|go|rs|rb|php|java|kt|cs|[ch]|[ch]pp|sh|journal)$/i;
const dumpStart =
  /^(?:PRAGMA foreign_keys=OFF;\s+BEGIN TRANSACTION;|-- (?:PostgreSQL database(?: cluster)?|MySQL|MariaDB) dump)/m;
const dumpedRow = /^(?:INSERT INTO \S+ ?(?:\([^()\n]*\) )?VALUES|COPY \S+ .*FROM stdin;)/m;
const workbookBytesMax = 32 * 2 ** 20;
const readMs = 30_000;

/** Tables are not exported in these formats, so a new file needs no consent unless its text looks like a dump. */
export const isOrdinaryFile = (file: string) => proseOrCode.test(file) || hasLogName(file);

export const hasTables = ({ file, kind }: ReadableFile) =>
  kind === 'database' || kind === 'table' || tableName.test(file) || parquetName.test(file);

export const toHeader = (columns: readonly string[]) => normalizeField(columns.join());

/** `headers` are those of the masked tables. @throws Error if the file cannot be read */
export async function readShape(input: ReadableFile, headers: ReadonlySet<string>): Promise<FileShape> {
  const { file, path } = input;
  if (input.kind === 'database') return { file, ...(await readSchema(path)) };
  if (hasTables(input)) return { file, tables: await readColumns(input).catch(() => describeVersion(input)) };

  const { head, close } = openText(path);
  close();
  // A manual or a log may quote a statement.
  const hasRows = isOrdinaryFile(file) ? head.search(dumpedRow) === 0 : dumpedRow.test(head);
  const isDump =
    hasRows || dumpStart.test(head) || head.split('\n').some((line) => headers.has(toHeader([line])));
  return { file, isDump, tables: isDump ? [{ name: '', columns: [], definition: 'dump' }] : [] };
}

async function readColumns({ file, path }: ReadableFile): Promise<TableShape[]> {
  const name = tableOfFile(file);
  if (/\.(?:xls[xmb]?|ods)$/i.test(file)) {
    const { chooseTable, readSheets } = await import('../../documents/host/tables/open-table.ts');
    return readSheets(readWhole(path, workbookBytesMax))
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

/** The consent to a table with unknown columns ends at its next edit. */
function describeVersion({ file, path }: ReadableFile): TableShape[] {
  const { size, mtimeMs } = lstatSync(path);
  return [{ name: tableOfFile(file), columns: [], definition: `${size} ${mtimeMs}` }];
}
