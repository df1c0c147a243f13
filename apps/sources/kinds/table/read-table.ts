/** Reads a CSV or TSV file that has a time column, row by row. */

import { pipeline } from 'node:stream/promises';
import { parse } from 'csv-parse';
import { parse as parseAll } from 'csv-parse/sync';
import { hasBound } from '../../../../protocol/sources/index.ts';
import { tableOfFile } from '../../../host/release/mask-file.ts';
import { maskRows } from '../../../host/release/mask-rows.ts';
import { describeRow, findTimeColumn } from '../../scan/rows.ts';
import type { Scan } from '../../scan/scan.ts';
import { decodeLines, type OpenText } from '../log/open-text.ts';

const delimiters = [',', ';', '\t', '|'];
const sampledRowsMax = 20;
const pieceBytes = 64 * 1024;
const leniency = { relax_quotes: true, relax_column_count: true, skip_empty_lines: true } as const;

/** Returns `undefined` unless the text begins with a header, and has a time column. */
export function readTableLayout(head: string, writtenAtMs: number) {
  const [header = ''] = head.trimStart().split('\n', 1);
  const delimiter = delimiters.toSorted((a, b) => header.split(b).length - header.split(a).length)[0]!;
  const options = { ...leniency, delimiter, to: sampledRowsMax, skip_records_with_error: true };
  const [columns = [], ...rows] = parseAll(head, options).map((row) => row.map((cell) => cell.trim()));
  const time = findTimeColumn(columns, rows, writtenAtMs);
  const hasHeader = time?.format.read(columns[time.position]!) === undefined;
  return time && hasHeader ? { delimiter, columns, time } : undefined;
}

export async function readTable(
  file: string,
  text: OpenText,
  writtenAtMs: number,
  scan: Scan,
): Promise<void> {
  const layout = readTableLayout(text.head, writtenAtMs);
  if (layout === undefined) throw new Error('it has no time column');
  const { delimiter, columns, time } = layout;
  if (hasBound(scan.window) && time.format.assumption) scan.notify(`${file}: ${time.format.assumption}.`);

  const names = { table: tableOfFile(file), columns, unmask: scan.unmask };
  const parsed: { readonly cells: readonly string[]; readonly line: number }[] = [];

  async function addParsed(): Promise<void> {
    const batch = parsed.splice(0);
    const { rows } = await maskRows(
      names,
      batch.map(({ cells }) => cells),
    );
    for (const [at, row] of rows.entries())
      scan.collector.add({ ...describeRow(columns, row, time), file, line: batch[at]!.line });
  }

  async function* readPieces() {
    for (let position = 0; ; ) {
      await addParsed();
      scan.checkTime();
      const piece = Buffer.allocUnsafe(pieceBytes);
      const count = await text.read(piece, position);
      if (count === 0) return;
      position += count;
      yield piece.subarray(0, count);
    }
  }

  const decode = (cell: string) =>
    /[^ -~]/.test(cell) ? decodeLines(Buffer.from(`${cell} `, 'latin1')) : cell;
  const parser = parse({
    ...leniency,
    delimiter,
    from: 2,
    encoding: 'latin1',
    max_record_size: 2 ** 20,
    on_record(row: string[], { lines }) {
      const cells = row.map((cell) => decode(cell).trim());
      parsed.push({ cells, line: lines });
      return null;
    },
  });
  await pipeline(readPieces, parser.resume()).finally(addParsed);
}
