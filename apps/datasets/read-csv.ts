/** Reads CSV and TSV. The separator must split the header, so a value cannot bring in another one. */
import { pipeline } from 'node:stream';
import { CsvError, type Options, parse } from 'csv-parse';
import { parse as parseAtOnce } from 'csv-parse/sync';
import { delimiters, sniffDelimiter } from '../../analysis/tables/dialect.ts';
import { readCsvField } from '../../protocol/formatting/csv.ts';
import { limits } from '../../protocol/limits.ts';
import { type Dataset, type DatasetInit, refuse } from './dataset.ts';
import { findHeader, headerRowsMax, listTableRows } from './frame-table.ts';
import type { TextStream } from './stream-text.ts';

/** No text has this noncharacter, so a single column keeps its commas. */
const noSeparator = '\uFDD0';
/** In a file with these columns, a batch has guarded its formulas with apostrophes. */
const resultColumns = ['number', 'state', 'traceId'];
const quoteAdvice = 'Put quotation marks around the whole cell, and double those inside it.';

const optionsFor = (delimiter: string): Options => ({
  delimiter,
  record_delimiter: ['\r\n', '\n', '\r'],
  relax_column_count: true,
  relax_quotes: true,
  max_record_size: limits.longBytesMax,
});

export function readCsv(name: string, { start, chunks }: TextStream, init: DatasetInit): Dataset {
  const { separator, header } = findDialect(start, init.wanted);
  const isResults = resultColumns.every((column) => header.columns.includes(column));

  function readCell(cell: string, at: number): string {
    // The header shows whether a space follows each separator.
    const text = header.columns[at]?.startsWith(' ') ? cell.replace(/^ /, '') : cell;
    return isResults ? readCsvField(text) : text;
  }

  async function* listRecords(): AsyncGenerator<readonly string[]> {
    // An error also ends the loop.
    const parser = pipeline(chunks, parse({ ...optionsFor(separator), raw: true }), () => undefined);
    let number = 0;
    try {
      for await (const { record, raw } of parser as AsyncIterable<{ record: string[]; raw: string }>) {
        number += 1;
        if (record.some((cell) => isMisquoted(cell, raw))) {
          refuse(`Row ${number} of ${name} has a misplaced quotation mark.`, quoteAdvice);
        }
        yield record.map(readCell);
      }
    } catch (cause) {
      if (!(cause instanceof CsvError)) throw cause;
      const problem =
        cause.code === 'CSV_MAX_RECORD_SIZE'
          ? `is longer than ${limits.longBytesMax / 2 ** 20} MiB`
          : 'has a quotation mark that is never closed';
      refuse(`Row ${Number(cause.records) + 1} of ${name} ${problem}.`, quoteAdvice, cause);
    }
  }

  return {
    name,
    unit: 'Row',
    columns: header.columns,
    decimalMark: separator === ';' ? 'comma' : 'point',
    rows: listTableRows(name, listRecords(), header, init),
  };
}

function findDialect(start: string, wanted: readonly string[] | undefined) {
  // Excel's line `sep=;` is no header.
  const text = start.replace(/^sep=.(?=\r?\n)/, '');
  const headerWith = (separator: string) => {
    const options = { ...optionsFor(separator), to: headerRowsMax, skip_records_with_error: true };
    return findHeader(parseAtOnce(text, options), wanted);
  };

  const candidates = delimiters.filter((delimiter) => {
    const { fits, columns } = headerWith(delimiter);
    return fits && columns.length > 1;
  });
  const isSingleColumn = candidates.length === 0 && headerWith(noSeparator).fits;
  const separator = isSingleColumn
    ? noSeparator
    : sniffDelimiter(text, candidates.length > 0 ? candidates : delimiters);
  return { separator, header: headerWith(separator) };
}

/** A cell such as `"Hi" she said` is plain text. But a stray mark must not swallow rows, nor lose a character. */
function isMisquoted(cell: string, raw: string): boolean {
  if (!cell.startsWith('"') || raw.includes(`"${cell.replaceAll('"', '""')}"`)) return false;
  return /[\r\n]/.test(cell) || !raw.includes(cell);
}
