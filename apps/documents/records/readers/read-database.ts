/** Reads the tables of a SQLite file that another program may be writing. A clue is only ever a bound value. */
import { lstatSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { hasBound } from '../../../../protocol/sources/index.ts';
import type { RecordFile, Scan } from '../scan.ts';
import { describeRow, findTimeColumn } from './rows.ts';

/** Without a write-ahead log, a reader blocks writers. So the lock is released after this many rows. */
const batchRows = 5_000;
const sampledRowsMax = 20;
const busyMs = 1_000;
const cellCharsMax = 65_536;
const rowidMax = 2n ** 63n - 1n;

const quote = (name: string) => `"${name.replaceAll('"', '""')}"`;

export function readDatabase(input: RecordFile, scan: Scan): void {
  if (!lstatSync(input.path).isFile()) throw new Error('it is not a regular file');
  const db = new DatabaseSync(input.path, { readOnly: true, timeout: busyMs });
  try {
    db.exec('PRAGMA trusted_schema = OFF');
    const listing = "SELECT name, wr, type FROM pragma_table_list WHERE name NOT GLOB 'sqlite_*'";
    for (const { name, wr, type } of db.prepare(listing).all()) {
      if (type === 'table') readRows(db, input, { table: String(name), hasRowid: wr === 0 }, scan);
      if (type === 'virtual') scan.notify(`${input.file}: the virtual table ${name} was not read.`);
    }
  } finally {
    db.close();
  }
}

function readRows(
  db: DatabaseSync,
  { file, modifiedAtMs }: RecordFile,
  { table, hasRowid }: { readonly table: string; readonly hasRowid: boolean },
  scan: Scan,
): void {
  function select(sql: string, values: readonly (string | bigint)[] = []): Iterable<string[]> {
    const statement = db.prepare(sql);
    statement.setReturnArrays(true);
    return statement.iterate(...values) as unknown as Iterable<string[]>;
  }

  const { collector } = scan;
  const columns = [...select('SELECT name FROM pragma_table_info(?)', [table])].flat();
  const cells = columns
    .map(quote)
    .map((name) => `iif(typeof(${name}) IN ('blob', 'null'), '', substr(${name}, 1, ${cellCharsMax}))`)
    .join(', ');
  const from = `FROM ${quote(table)}`;
  const time = findTimeColumn(
    columns,
    [...select(`SELECT ${cells} ${from} LIMIT ${sampledRowsMax}`)],
    modifiedAtMs,
  );
  if (time === undefined && collector.pastBytes > 0) return;
  if (hasBound(scan.window) && time?.format.assumption) scan.notify(`${file}: ${time.format.assumption}.`);

  function add([rowid, ...row]: readonly string[]): void {
    scan.checkTime();
    const place = `table ${table}${hasRowid ? `, row ${rowid}` : ''}`;
    collector.add({ ...describeRow(columns, row, time), file, table, place });
  }

  collector.begin?.(file, false);
  if (!hasRowid) {
    for (const row of select(`SELECT '', ${cells} ${from}`)) add(row);
    return;
  }

  // The newest rows come first, in case the time runs out.
  const batch = `${from} WHERE _rowid_ <= ? ORDER BY _rowid_ DESC`;
  const joined = `lower(concat_ws(' ', ${columns.map(quote).map(withoutBlob).join(', ')}))`;
  for (let last: bigint | undefined = rowidMax; last !== undefined; ) {
    scan.checkTime();
    // SQLite folds the case of ASCII letters only.
    const needles = collector.needles?.every((one) => /^[ -~]*$/.test(one)) ? collector.needles : [''];
    const matches = ['0', ...needles.map(() => 'instr(joined, lower(?))')].join(' OR ');
    const ids = `SELECT id FROM (SELECT _rowid_ AS id, ${joined} AS joined ${batch} LIMIT ${batchRows}) WHERE ${matches}`;
    for (const row of select(`SELECT '' || _rowid_, ${cells} ${from} WHERE _rowid_ IN (${ids})`, [
      last,
      ...needles,
    ]))
      add(row);

    const next: string[] = [
      ...select(`SELECT '' || _rowid_ ${batch} LIMIT 1 OFFSET ${batchRows}`, [last]),
    ].flat();
    last = next[0] === undefined ? undefined : BigInt(next[0]);
  }
}

const withoutBlob = (column: string) => `iif(typeof(${column}) = 'blob', '', ${column})`;
