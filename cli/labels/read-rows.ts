/** Reads a table of items or labels as text cells, however a spreadsheet has saved it. */
import {
  layOutTable,
  type Records,
  readRecords,
  tableBytesMax,
} from '../../apps/documents/files/table/table.ts';
import { isTotalLabel } from '../../apps/documents/files/table/totals.ts';
import { AmpError } from '../../protocol/errors.ts';

export const isTableName = (name: string) => /\.(?:csv|tsv|xlsx|xls|ods)$/i.test(name);

/** @throws AmpError AMP-1502 if the file is not one table, or if rows could be misread */
export function readRows(path: string, bytes: Uint8Array): Records['records'] {
  return joinSingleColumn(readOneTable(path, bytes));
}

/** The rows below the header, without totals. `number` counts from 1, as a spreadsheet does. @throws as `readRows` */
export function readItemRows(path: string, bytes: Uint8Array) {
  const table = readOneTable(path, bytes);
  const layout = table && table.records.length > 0 ? layOutTable(table) : undefined;
  const { start = 0, first = 0, header } = layout?.frame ?? {};
  // In a single column with commas, the name above looks like a title too. But its rows differ in width, and a
  // space follows their commas.
  const isTitled =
    start > 0 &&
    first > start &&
    header?.some((name) => name.startsWith(' ')) === false &&
    table!.records.slice(start).every((row) => row.length === header.length || row.join('').trim() === '');
  const records = isTitled ? table!.records : joinSingleColumn(table);
  const headerAt = isTitled ? start : 0;
  const columns = records[headerAt] ?? [];
  // Ids and ratings add up by chance, so an item is left out only if a cell says nothing but "Total".
  const isLabelled = (number: number) => records[number - 1]!.some((cell) => isTotalLabel(cell, true));
  const totals = new Set(columns.length > 1 ? layout?.totals.numbers.filter(isLabelled) : []);
  const rows = records
    .map((cells, at) => ({ cells, number: at + 1 }))
    .filter(({ number }) => number > headerAt + 1 && !totals.has(number));
  return { columns, headerAt, rows, totals: [...totals] };
}

function readOneTable(path: string, bytes: Uint8Array): Records | undefined {
  const fail = (problem: string): never => {
    throw new AmpError('AMP-1502', `${path} ${problem}`, { file: path });
  };
  if (bytes.length > tableBytesMax) fail(`is larger than ${tableBytesMax / 2 ** 20} MiB. Split it.`);
  const found = readRecords({ bytes });
  if ('refused' in found) return fail(`${found.refused}.`);
  const [table, ...others] = found.filter(({ records }) => records.length > 0);
  if (table === undefined) return undefined;
  if (others.length > 0) fail('has several sheets. Save the one that you mean as a file of its own.');
  const { warnings = [] } = table;
  if (warnings.length > 0) fail(`cannot be read reliably. ${warnings.join(' ')}`);
  return table;
}

/** In a single column, a delimiter is part of the text. */
function joinSingleColumn(table: Records | undefined): Records['records'] {
  const { records = [], delimiter = ' ' } = table ?? {};
  return records[0]?.length === 1 ? records.map((row) => [row.join(delimiter)]) : records;
}
