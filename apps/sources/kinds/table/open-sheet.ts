/** The typed rows of a CSV file or a spreadsheet, without its titles and totals. */

import { gunzipSync } from 'node:zlib';
import { applyEncoding } from '../../../documents/files/table/decode.ts';
import { createConverter } from '../../../documents/host/tables/convert-column.ts';
import { nameColumns, tableBytesMax } from '../../../documents/host/tables/load-table.ts';
import { openMaskedTable } from '../../../documents/host/tables/open-masked-table.ts';
import type { OpenTable, TableHints } from '../../source.ts';
import { readStart, readWhole } from '../read-file.ts';

const sampledBytes = 128 * 1024;

export async function openSheet(path: string, hints: TableHints, encoding?: string): Promise<OpenTable> {
  const isSample = hints.isForCatalogue && /\.[ct]sv$/i.test(path);
  const stored = isSample ? readSample(path) : readWhole(path, tableBytesMax);
  const bytes = /\.gz$/i.test(path) ? gunzipSync(stored, { maxOutputLength: tableBytesMax }) : stored;
  const name = path.replace(/\.gz$/i, '');
  const table = await openMaskedTable(name, applyEncoding(name, bytes, encoding), undefined, hints);
  const names = nameColumns(table);
  if (names.length === 0) throw new Error('it has no values');

  const columns = table.columns.map(({ column }, at) => {
    const converter = createConverter(column);
    for (const cell of column.cells.slice(0, 1_000)) converter.convert(cell);
    return { name: names[at]!, type: converter.finish().type };
  });
  const position = columns.findIndex(({ type }) => type.startsWith('TIMESTAMP'));

  return {
    columns,
    time: position < 0 ? undefined : { position, read: (cell) => Date.parse(`${cell}Z`) || undefined },
    *read(report) {
      const converters = table.columns.map(({ column }) => createConverter(column));
      for (const rows of table.pieces) {
        yield rows.map((row) =>
          table.columns.map(({ at }, index) => converters[index]!.convert(row[at] ?? '') || null),
        );
      }

      const ends = converters.map((converter) => converter.finish());
      // A product keeps the width of its factors, so narrow decimals would overflow.
      for (const [at, { type }] of ends.entries()) {
        columns[at]!.type = type.replace('DECIMAL(18', 'DECIMAL(38');
      }
      const sheets = table.isSheet ? table.notes : [];
      for (const text of [...table.warnings, ...ends.flatMap(({ doubts }) => doubts), ...sheets]) {
        report({ severity: table.omissions.includes(text) ? 'unread' : 'assumed', text });
      }
      for (const [at, { warnings }] of ends.entries()) {
        for (const text of warnings) report({ severity: 'assumed', text, columns: [names[at]!] });
      }
    },
  };
}

/** Whole lines, unless the file is in UTF-16. */
function readSample(path: string): Buffer {
  const start = readStart(path, sampledBytes);
  return start.length < sampledBytes || start.includes(0)
    ? start
    : start.subarray(0, start.lastIndexOf('\n'));
}
