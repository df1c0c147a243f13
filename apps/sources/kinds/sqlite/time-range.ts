/** Turns a time window into a range of an index. SQLite has no type for times, so the index's two ends show their form. */
import type { TimeWindow } from '../../../../protocol/sources/index.ts';
import type { IndexRange, SqliteTable } from './read-sqlite.ts';

/** About a second. A larger table is read through its indexes where that is possible. */
export const scannedRowsMax = 500_000;
/** A text sorts by its local time, which differs from UTC by at most this. */
const zoneMsMax = 14 * 3_600_000;
const lastMs = Date.UTC(9999, 11, 31);

const toDay = (ms: number) => new Date(Math.min(ms, lastMs)).toISOString().slice(0, 10);

/** The range may be wider than the window. Returns `undefined` if the whole table has to be read. */
export async function findTimeRange(
  table: SqliteTable,
  column: string,
  { since, until }: TimeWindow,
): Promise<IndexRange | undefined> {
  const all = await table.readRange(column);
  if (all === undefined || !(await table.hasMoreRows(scannedRowsMax))) return undefined;

  const ends = [all.min, all.max];
  if (ends.every((end) => /^\d{4}-\d\d-\d\d/.test(String(end)))) {
    return {
      column,
      min: since === undefined ? all.min : toDay(since - zoneMsMax),
      max: `${toDay((until ?? lastMs) + zoneMsMax)}~`,
    };
  }

  // Unix time has ten digits in seconds, and more in smaller units.
  const [digits = 0, others] = ends.map((end) =>
    typeof end === 'string' ? 0 : /^\d+/.exec(String(end))?.[0].length,
  );
  if (digits < 10 || digits !== others) return undefined;
  const unitsPerMs = 10 ** (digits - 13);
  return { column, min: ((since ?? 0) - 1) * unitsPerMs, max: ((until ?? lastMs) + 1) * unitsPerMs };
}
