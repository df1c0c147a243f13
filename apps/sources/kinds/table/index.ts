/** A CSV file, or the first table of a spreadsheet. It is read as `query_table` reads it. */
import { basename } from 'node:path';
import type { FileInput, SourceKind } from '../../source.ts';
import { openText } from '../log/open-text.ts';
import { readStamp } from '../read-file.ts';
import { readTable } from './read-table.ts';

export const tableKind: SourceKind<FileInput<'table'>> = {
  listTables: ({ file, path }) => [
    {
      name: basename(file)
        .replace(/\.\w+(?:\.gz)?$/i, '')
        .replaceAll(/[^\p{L}\p{M}\d]+/gu, '_'),
      version: readStamp(path),
      open: async (hints) => (await import('./open-sheet.ts')).openSheet(path, hints),
    },
  ],
  async scan(input, scan) {
    const text = openText(input.path);
    await readTable(input, text, scan).finally(text.close);
  },
};
