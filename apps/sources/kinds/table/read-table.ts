/** Reads a CSV or TSV file that has a time column, row by row. */

import { isUtf8 } from 'node:buffer';
import { pipeline } from 'node:stream/promises';
import { parse } from 'csv-parse';
import { parse as parseAll } from 'csv-parse/sync';
import iconv from 'iconv-lite';
import { sniffDelimiter } from '../../../../analysis/tables/dialect.ts';
import { hasBound } from '../../../../protocol/sources/index.ts';
import { tableOfFile } from '../../../masking/mask-file.ts';
import { maskRows } from '../../../masking/mask-rows.ts';
import { describeRow, findTimeColumns } from '../../scan/rows.ts';
import type { Scan } from '../../scan/scan.ts';
import { yieldTurn } from '../../scan/turns.ts';
import type { FileInput } from '../../source.ts';
import { decodeLines, type OpenText } from '../log/open-text.ts';

const sampledRowsMax = 20;
const headRowsMax = 12;
const pieceBytes = 64 * 1024;
const leniency = {
  relax_quotes: true,
  relax_column_count: true,
  skip_empty_lines: true,
  // List all line endings, or the parser would accept only the first kind that it sees.
  record_delimiter: ['\r\n', '\n', '\r'],
};

/** Returns `undefined` unless the text has a header and a time column. Titles and further headers may precede the rows. */
export function readTableLayout(
  head: string,
  { modifiedAtMs, times }: Pick<FileInput, 'modifiedAtMs' | 'times'>,
) {
  const options = { ...leniency, to: headRowsMax + sampledRowsMax, skip_records_with_error: true };
  const countNames = (row: readonly string[]) => row.filter((cell) => cell !== '').length;
  const delimiter = sniffDelimiter(head);
  const rows = parseAll(head, { ...options, delimiter }).map((row) => row.map((cell) => cell.trim()));
  // The header is the first row that is more than half as full as the fullest.
  const start = rows.slice(0, headRowsMax);
  const width = Math.max(...start.map(countNames));
  const position = start.findIndex((row) => countNames(row) > width / 2);
  const columns = rows[position] ?? [];
  const body = rows.slice(position + 1);
  const findTime = (sample: string[][]) => findTimeColumns(columns, sample, modifiedAtMs, times)[0];
  const time = findTime(body) ?? findTime(body.slice(1));
  if (time === undefined || time.format.read(columns[time.position]!) !== undefined) return undefined;

  // The next row may be a second header. It is also read as data, in case it is not a header.
  const second = body.slice(0, 1).filter((row) => time.format.read(row[time.position] ?? '') === undefined);
  return {
    delimiter,
    columns,
    time,
    headers: [...rows.slice(0, position + 1), ...second],
    from: position + 2,
  };
}

export async function readTable(input: FileInput, text: OpenText, scan: Scan): Promise<void> {
  const { file } = input;
  const layout = readTableLayout(text.head, input);
  if (layout === undefined) throw new Error('it has no time column');
  const { delimiter, columns, time, headers, from } = layout;
  if (hasBound(scan.window) && time.format.assumption) scan.notify(`${file}: ${time.format.assumption}.`);

  const names = { table: tableOfFile(file), unmask: scan.unmask };
  const parsed: { readonly cells: readonly string[]; readonly line: number }[] = [];

  async function addParsed(): Promise<void> {
    const batch = parsed.splice(0);
    let rows: readonly (readonly string[])[] = batch.map(({ cells }) => cells);
    for (const header of headers) ({ rows } = await maskRows({ ...names, columns: header }, rows));
    for (const [at, row] of rows.entries()) {
      scan.collector.add({ ...describeRow(columns, row, time), file, line: batch[at]!.line });
    }
  }

  async function* readPieces() {
    for (let position = 0; ;) {
      await addParsed();
      await yieldTurn();
      scan.checkTime();
      const piece = Buffer.allocUnsafe(pieceBytes);
      const count = await text.read(piece, position);
      if (count === 0) return;
      position += count;
      yield piece.subarray(0, count);
    }
  }

  function decode(cell: string): string {
    if (!/[^ -~]/.test(cell)) return cell;

    const bytes = Buffer.from(`${cell} `, 'latin1');
    const isStated = input.encoding !== undefined && !isUtf8(bytes);
    return isStated ? iconv.decode(bytes, input.encoding) : decodeLines(bytes);
  }
  const parser = parse({
    ...leniency,
    delimiter,
    from,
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
