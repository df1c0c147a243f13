/** A Parquet file, a CSV file, or the first table of a spreadsheet. The last two are read as `query_table` reads them. */
import { basename } from 'node:path';
import type { FileInput, OpenTable, SourceKind, TableHints } from '../../source.ts';
import { openText } from '../log/open-text.ts';
import { readStamp } from '../read-file.ts';
import { readTable } from './read-table.ts';

export const parquetName = /\.parquet$/i;

export const tableKind: SourceKind<FileInput<'table'>> = {
  listTables: ({ file, path }) => [
    {
      name: basename(file)
        .replace(/\.\w+(?:\.gz)?$/i, '')
        .replaceAll(/[^\p{L}\p{M}\d]+/gu, '_'),
      version: readStamp(path),
      open: (hints) => openFile(path, hints),
    },
  ],
  async scan(input, scan) {
    const text = openText(input.path);
    await readTable(input, text, scan).finally(text.close);
  },
};

async function openFile(path: string, hints: TableHints): Promise<OpenTable> {
  if (!parquetName.test(path)) return (await import('./open-sheet.ts')).openSheet(path, hints);

  const { openParquet, readParquetColumns } = await import('./open-parquet.ts');
  if (!hints.isForCatalogue) return openParquet(path, await readParquetColumns(path));
  // A catalogue is made outside the SQL process, and must not load DuckDB.
  const { runSql } = await import('../../sql/sql-process.ts');
  const timeoutMs = Math.max(1, hints.deadlineAtMs - Date.now());
  return openParquet(path, await runSql('parquetColumns', { path }, { timeoutMs }));
}
