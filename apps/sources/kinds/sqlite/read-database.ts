/** Turns the rows of a SQLite file into entries. */
import { hasBound } from '../../../../protocol/sources/index.ts';
import { maskRows } from '../../../masking/mask-rows.ts';
import {
  describeRow,
  findTimeColumns,
  listKeySpellings,
  readRowTime,
  toCellNeedles,
  toForeignKeys,
} from '../../scan/rows.ts';
import type { Scan } from '../../scan/scan.ts';
import { yieldTurn } from '../../scan/turns.ts';
import { type FileInput, isSharedTable } from '../../source.ts';
import { readSqlite, type SqliteBatch, type SqliteCell, type SqliteTable } from './read-sqlite.ts';
import { findTimeRange, scannedRowsMax } from './time-range.ts';

const sampledRowsMax = 20;
const textCharsMax = 65_536;
const pastMsMin = 86_400_000;

const toTexts = (row: readonly SqliteCell[]) => row.map((cell) => String(cell ?? ''));

export async function readDatabase(input: FileInput, scan: Scan): Promise<void> {
  const slow = new Map<string, readonly string[] | undefined>();
  for await (const table of readSqlite(input.path)) {
    if (!isSharedTable(input, table.name)) continue;
    if (table.kind === 'virtual') {
      scan.notify(`${input.file}: the virtual table ${table.name} was not read.`, 'unread');
    }
    const rows = table.kind === 'table' ? await openRows(table, input, scan) : undefined;
    if (rows === undefined) continue;

    const { place, isLookup } = scan.collector;
    const rowid = /, row (-?\d{1,18})\b/.exec(place ?? '')?.[1];
    if (rowid !== undefined) {
      await rows.add(await table.readRow(BigInt(rowid), textCharsMax));
    } else if (isLookup && (await table.hasMoreRows(scannedRowsMax))) {
      slow.set(table.name, await rows.lookUpKeys());
    } else if (scan.collector.pastBytes > 0) {
      await rows.scanRecent();
    } else {
      await rows.scanAll();
    }
  }

  // Large tables come last, in case the time runs out.
  if (!slow.values().some((needles) => needles?.length)) return;
  for await (const table of readSqlite(input.path)) {
    if (slow.get(table.name)?.length) {
      await (await openRows(table, input, scan))?.scanAll(slow.get(table.name));
    }
  }
}

/** Returns `undefined` if the table has nothing for this request. */
async function openRows(source: SqliteTable, input: FileInput, scan: Scan) {
  const { file } = input;
  const { collector, unmask } = scan;
  const table = source.name;
  const columns = source.columns.map(({ name }) => name);
  if (collector.place !== undefined && !`${collector.place},`.startsWith(`table ${table},`)) return undefined;
  scan.checkTime();
  const first = await source.batches({ textCharsMax }).next();
  if (first.done || first.value.rows.length === 0) return undefined;

  const times = findTimeColumns(
    columns,
    first.value.rows.slice(0, sampledRowsMax).map(toTexts),
    input.modifiedAtMs,
    { zone: source.zone, ...input.times },
  );
  const [time] = times;
  if (time === undefined && collector.pastBytes > 0) return undefined;
  if (hasBound(scan.window) && time?.format.assumption) scan.notify(`${file}: ${time.format.assumption}.`);
  collector.begin?.(file, false);
  const foreignKeys = toForeignKeys(source.foreignKeys, (name) => isSharedTable(input, name));

  /** Returns the masked rows. */
  async function add(batch: SqliteBatch) {
    await yieldTurn();
    scan.checkTime();
    const { rows } = await maskRows({ table, columns, unmask }, batch.rows.toReversed().map(toTexts));
    for (const [at, row] of rows.entries()) {
      const place = `table ${table}${batch.rowids ? `, row ${batch.rowids.at(-1 - at)}` : ''}`;
      collector.add({
        ...describeRow(columns, row, time),
        at: readRowTime(row, times, scan.window),
        file,
        table,
        place,
        foreignKeys,
      });
    }
    return rows;
  }

  async function scanAll(wanted = collector.needles): Promise<void> {
    collector.needles = wanted;
    const needles = () => toCellNeedles(table, collector.needles);
    // The newest batch comes first, in case the time runs out.
    for await (const batch of source.batches({ textCharsMax, isNewestFirst: true, needles })) {
      await add(batch);
    }
  }

  /** Reads the window and the time before it, or all rows unless each time column has an index. */
  async function scanRecent(): Promise<void> {
    const { since, until } = scan.window;
    if (since === undefined) return scanAll();
    const start = since - Math.max(pastMsMin, (until ?? Date.now()) - since);
    const ranges = await Array.fromAsync(times, ({ position }) =>
      findTimeRange(source, columns[position]!, { since: start, until }),
    );
    if (ranges.includes(undefined)) return scanAll();

    scan.notify(`${file}: ${table} is large, so the window was compared only with the recent past.`);
    const seen = new Set<bigint>();
    for (const range of ranges) {
      for await (const { rows, rowids = [] } of source.batches({
        textCharsMax,
        isNewestFirst: true,
        range,
      })) {
        const isNew = (_: unknown, at: number) => !seen.has(rowids[at]!);
        await add({ rows: rows.filter(isNew), rowids: rowids.filter(isNew) });
        for (const rowid of rowids) seen.add(rowid);
      }
    }
  }

  /** Returns the identifiers that no index has. */
  async function lookUpKeys(): Promise<string[]> {
    const missed: string[] = [];
    for (const identifier of collector.needles ?? []) {
      const keys = listKeySpellings(identifier);
      collector.needles = [identifier];
      const rows = await add(await source.findRows(keys, textCharsMax));
      // A masked key counts as missed, or the notice would confirm a guess.
      if (rows.some((row) => row.some((cell) => keys.includes(cell.toLowerCase())))) {
        scan.notify(`${file}: ${table} is large, so ${identifier} was looked up only in its indexes.`, 'cut');
      } else {
        missed.push(identifier);
      }
    }
    return missed;
  }

  return { add, scanAll, scanRecent, lookUpKeys };
}
