/** Turns the rows of a SQLite file into entries. */
import { hasBound } from '../../../../protocol/sources/index.ts';
import { maskRows } from '../../../host/release/mask-rows.ts';
import { describeRow, findTimeColumn } from '../../scan/rows.ts';
import type { RecordFile, Scan } from '../../scan/scan.ts';
import { readSqlite, type SqliteCell, type SqliteTable } from './read-sqlite.ts';

const sampledRowsMax = 20;
const textCharsMax = 65_536;

const toTexts = (row: readonly SqliteCell[]) => row.map((cell) => String(cell ?? ''));

export async function readDatabase(input: RecordFile, scan: Scan): Promise<void> {
  for await (const table of readSqlite(input.path)) {
    if (table.kind === 'table') await readRows(table, input, scan);
    if (table.kind === 'virtual')
      scan.notify(`${input.file}: the virtual table ${table.name} was not read.`, 'unread');
  }
}

async function readRows(source: SqliteTable, { file, modifiedAtMs }: RecordFile, scan: Scan): Promise<void> {
  const { collector, unmask } = scan;
  const table = source.name;
  const columns = source.columns.map(({ name }) => name);
  scan.checkTime();
  const first = await source.batches({ textCharsMax }).next();
  if (first.done || first.value.rows.length === 0) return;

  const time = findTimeColumn(columns, first.value.rows.slice(0, sampledRowsMax).map(toTexts), modifiedAtMs);
  if (time === undefined && collector.pastBytes > 0) return;
  if (hasBound(scan.window) && time?.format.assumption) scan.notify(`${file}: ${time.format.assumption}.`);

  collector.begin?.(file, false);
  // The newest batch comes first, in case the time runs out.
  for await (const batch of source.batches({
    textCharsMax,
    isNewestFirst: true,
    needles: () => toCellNeedles(table, collector.needles),
  })) {
    scan.checkTime();
    const { rows } = await maskRows({ table, columns, unmask }, batch.rows.toReversed().map(toTexts));
    for (const [at, row] of rows.entries()) {
      const place = `table ${table}${batch.rowids ? `, row ${batch.rowids.at(-1 - at)}` : ''}`;
      collector.add({ ...describeRow(columns, row, time), file, table, place });
    }
  }
}

/** A row's text also has the names of its table and columns, which its cells lack. */
function toCellNeedles(table: string, needles: readonly string[] | undefined) {
  if (needles?.some((needle) => table.toLowerCase().includes(needle))) return undefined;
  return needles?.map((needle) => needle.replace(/^\w+="?|"$/g, ''));
}
