/** Reads a table of items or labels as text cells, however a spreadsheet has saved it. */
import { readRecords, tableBytesMax } from '../../apps/documents/files/table/table.ts';
import { AmpError } from '../../protocol/errors.ts';

export const isTableName = (name: string) => /\.(?:csv|tsv|xlsx|xls|ods)$/i.test(name);

/** @throws AmpError AMP-1502 if the file is not one table, or if rows could be misread */
export function readRows(path: string, bytes: Uint8Array): readonly (readonly string[])[] {
  const fail = (problem: string): never => {
    throw new AmpError('AMP-1502', `${path} ${problem}`, { file: path });
  };
  if (bytes.length > tableBytesMax) fail(`is larger than ${tableBytesMax / 2 ** 20} MiB. Split it.`);
  const found = readRecords({ bytes });
  if ('refused' in found) return fail(`${found.refused}.`);
  const [table, ...others] = found.filter(({ records }) => records.length > 0);
  if (table === undefined) return [];
  if (others.length > 0) fail('has several sheets. Save the one that you mean as a file of its own.');
  const { records, warnings = [], delimiter } = table;
  if (warnings.length > 0) fail(`cannot be read reliably. ${warnings.join(' ')}`);
  // In a single column, a delimiter is part of the text.
  return records[0]!.length === 1 ? records.map((row) => [row.join(delimiter ?? ' ')]) : records;
}
