/** A SQLite file that another program may be writing. */
import { findTimeColumns } from '../../scan/rows.ts';
import { type FileInput, isSharedTable, type OpenTable, type SourceKind, type Table } from '../../source.ts';
import { readStamp } from '../read-file.ts';
import { readDatabase } from './read-database.ts';
import { readSqlite, type SqliteCell, type SqliteTable } from './read-sqlite.ts';

type Database = FileInput<'database'>;

const sampledRowsMax = 20;

/** As root, SQLite sets the owner of a write-ahead log at each read, which changes its `ctime`. */
const readVersion = ({ path }: Database) => `${readStamp(path)} ${readStamp(`${path}-wal`, 'mtimeMs')}`;

export const sqliteKind: SourceKind<Database> = {
  needsConsent: true,
  async listTables(input) {
    const version = readVersion(input);
    const tables: Table[] = [];
    for await (const table of readSqlite(input.path))
      if (table.kind === 'table' && isSharedTable(input, table.name))
        tables.push({ name: table.name, version, open: () => openTable(input, table) });
    return tables;
  },
  scan: readDatabase,
};

async function openTable(input: Database, { name, columns, zone }: SqliteTable): Promise<OpenTable> {
  async function* readRows() {
    for await (const table of readSqlite(input.path)) {
      if (table.name !== name || JSON.stringify(table.columns) !== JSON.stringify(columns)) continue;
      for await (const { rows } of table.batches()) yield rows;
      return;
    }
    throw new Error('its columns have changed');
  }

  const batches = readRows();
  const sample = (await batches.next()).value ?? [];
  await batches.return();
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
      const version = readVersion(input);
      for await (const rows of readRows())
        yield rows.map((row) => row.map((cell) => cell?.toString() ?? null));

      if (readVersion(input) !== version)
        report({
          severity: 'assumed',
          text: 'it was written during the query, so its rows are no snapshot.',
        });
      if (columns.some(({ type }) => /BLOB/i.test(type)))
        report({ severity: 'assumed', text: 'its blobs are not shared, and are null.' });
    },
  };
}

/** SQLite lets any column hold any value, so the values count for more than the declared type. */
function chooseType(declared: string, sample: readonly SqliteCell[]): string {
  if (/CHAR|CLOB|TEXT/i.test(declared)) return 'VARCHAR';
  if (sample.some((cell) => typeof cell === 'string') || (sample.length === 0 && /DATE|TIME/i.test(declared)))
    return /DATETIME|TIMESTAMP/i.test(declared) ? 'TIMESTAMP' : /DATE/i.test(declared) ? 'DATE' : 'VARCHAR';
  const hasFractions = /REAL|FLOA|DOUB/i.test(declared) || sample.some((cell) => typeof cell === 'number');
  return hasFractions ? 'DOUBLE' : 'BIGINT';
}
