/** A Parquet file, a CSV file, or the first table of a spreadsheet. The last two are read as `query_table` reads them. */
import { basename } from 'node:path';
import type { FileInput, OpenTable, SourceKind, TableHints } from '../../source.ts';
import { openText } from '../log/open-text.ts';
import { readStamp } from '../read-file.ts';
import { readTable } from './read-table.ts';

export const parquetName = /\.parquet$/i;

export const tableKind: SourceKind<FileInput<'table'>> = {
  listTables: ({ file, path, encoding }) => [
    {
      name: basename(file)
        .replace(/\.\w+(?:\.gz)?$/i, '')
        .replaceAll(/[^\p{L}\p{M}\d]+/gu, '_'),
      version: encoding === undefined ? readStamp(path) : `${readStamp(path)} ${encoding}`,
      open: (hints) => openFile(path, hints, encoding),
    },
  ],
  async scan(input, scan) {
    const text = openText(input.path);
    await readTable(input, text, scan).finally(text.close);
  },
};

async function openFile(path: string, hints: TableHints, encoding?: string): Promise<OpenTable> {
  if (!parquetName.test(path)) return (await import('./open-sheet.ts')).openSheet(path, hints, encoding);

  const { openParquet, readParquetColumns } = await import('./open-parquet.ts');
  return openParquet(path, await (hints.describeParquet ?? readParquetColumns)(path));
}
