/** A SQLite file that another program may be writing. */
import type { TimeWindow } from '../../../../protocol/sources/index.ts';
import { findTimeColumns } from '../../scan/rows.ts';
import {
  type FileInput,
  isSharedTable,
  type OpenTable,
  type SourceKind,
  type Table,
  type TableGap,
  type TableHints,
} from '../../source.ts';
import { readStamp } from '../read-file.ts';
import { readDatabase } from './read-database.ts';
import {
  type BatchInit,
  type IndexRange,
  readSqlite,
  type SqliteBatch,
  type SqliteCell,
  type SqliteTable,
} from './read-sqlite.ts';
import { inspectView, readView } from './read-view.ts';
import { findTimeRange } from './time-range.ts';

type Database = FileInput<'database'>;

const sampledRowsMax = 20;

/** As root, SQLite sets the owner of a write-ahead log at each read, which changes its `ctime`. */
const readVersion = ({ path }: Database) => `${readStamp(path)} ${readStamp(`${path}-wal`, 'mtimeMs')}`;

export const sqliteKind: SourceKind<Database> = {
  needsConsent: true,
  async listTables(input) {
    const version = readVersion(input);
    const tables: Table[] = [];
    for await (const table of readSqlite(input.path)) {
      const { name, kind } = table;
      if (!isSharedTable(input, name)) continue;
      // A view may depend on the current time, so it is not cached.
      if (kind === 'view') tables.push({ name, open: (hints) => openView(input, table, hints) });
      if (kind === 'table') {
        tables.push({
          name,
          version,
          open: () => openTable(input, table),
          openWindow: (window) => openWindow(input, table, window),
        });
      }
    }
    return tables;
  },
  scan: readDatabase,
};

/** A listed table can be read only during its listing, so this lists it again. */
async function* reopen({ path }: Database, { name, columns }: SqliteTable) {
  for await (const table of readSqlite(path)) {
    if (table.name !== name || JSON.stringify(table.columns) !== JSON.stringify(columns)) continue;
    yield table;
    return;
  }
  throw new Error('its columns have changed');
}

async function openTable(input: Database, listed: SqliteTable, range?: IndexRange): Promise<OpenTable> {
  async function* readRows(init: BatchInit = {}) {
    for await (const table of reopen(input, listed)) {
      for await (const { rows } of table.batches(init)) yield rows;
    }
  }

  const version = readVersion(input);
  const batches = readRows();
  const sample = (await batches.next()).value ?? [];
  await batches.return();
  return toOpenTable(input, { ...listed, version }, sample, () => readRows({ range }));
}

async function openWindow(
  input: Database,
  listed: SqliteTable,
  window: TimeWindow,
): Promise<OpenTable | undefined> {
  const { time, columns } = await openTable(input, listed);
  if (time === undefined) return undefined;
  const [range] = await Array.fromAsync(reopen(input, listed), (table) =>
    findTimeRange(table, columns[time.position]!.name, window),
  );
  return range && openTable(input, listed, range);
}

async function openView(input: Database, { name, zone }: SqliteTable, hints: TableHints): Promise<OpenTable> {
  const version = readVersion(input);
  const view = await inspectView(input.path, name);
  const gaps: TableGap[] = [];
  const batches = readView(input.path, view, hints, (gap) => gaps.push(gap));
  const sample = hints.isForCatalogue ? [] : ((await batches.next()).value ?? []);
  // Only its values show the type of a computed column.
  const columns = view.columns.map((column) => ({
    ...column,
    type: column.type || (hints.isForCatalogue ? 'TEXT' : ''),
  }));

  return toOpenTable(input, { ...view, columns, zone, version }, sample, async function* (report) {
    try {
      yield sample;
      yield* batches;
      for (const gap of gaps) report(gap);
    } finally {
      await batches.return();
    }
  });
}

function toOpenTable(
  input: Database,
  {
    columns,
    collated,
    zone,
    version,
  }: Pick<SqliteTable, 'columns' | 'collated' | 'zone'> & { readonly version: string },
  sample: SqliteBatch['rows'],
  readRows: (report: (gap: TableGap) => void) => AsyncIterable<SqliteBatch['rows']>,
): OpenTable {
  const [time] = findTimeColumns(
    columns.map((column) => column.name),
    sample.slice(0, sampledRowsMax).map((row) => row.map((cell) => String(cell ?? ''))),
    input.modifiedAtMs,
    { zone, ...input.times },
  );

  return {
    columns: columns.map((column, at) => ({
      name: column.name,
      type: chooseType(
        column.type,
        sample.flatMap((row) => row[at] ?? []),
      ),
    })),
    time: time && { position: time.position, read: time.format.read },
    async *read(report) {
      for await (const rows of readRows(report)) {
        yield rows.map((row) => row.map((cell) => cell?.toString() ?? null));
      }

      if (readVersion(input) !== version) {
        report({
          severity: 'assumed',
          text: 'it was written during the query, so its rows are no snapshot.',
        });
      }
      for (const name of collated) {
        report({
          severity: 'assumed',
          text: `${name} is compared exactly, and not by its collation. For NOCASE, use lower().`,
          columns: [name],
        });
      }
      if (columns.some(({ type }) => /BLOB/i.test(type))) {
        report({ severity: 'assumed', text: 'its blobs are not shared, and are null.' });
      }
    },
  };
}

/** SQLite lets any column hold any value, so the values count for more than the declared type. */
function chooseType(declared: string, sample: readonly SqliteCell[]): string {
  if (/CHAR|CLOB|TEXT/i.test(declared)) return 'VARCHAR';
  // Among numbers, a text is an exception, which the query reports.
  const isText = sample.length > 0 && sample.every((cell) => typeof cell === 'string');
  if (isText || (sample.length === 0 && /DATE|TIME/i.test(declared))) {
    if (/DATETIME|TIMESTAMP/i.test(declared)) return 'TIMESTAMP';
    return /DATE/i.test(declared) ? 'DATE' : 'VARCHAR';
  }
  const hasFractions = /REAL|FLOA|DOUB/i.test(declared) || sample.some((cell) => typeof cell === 'number');
  return hasFractions ? 'DOUBLE' : 'BIGINT';
}
