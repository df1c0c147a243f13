/**
 * Computes a view from masked copies of its tables. In the file itself, a view would lock writers out for as long as it
 * takes, and could show a password under a harmless name.
 */
import { DatabaseSync } from 'node:sqlite';
import { quoteName } from '../../../../protocol/sources/index.ts';
import type { MaskInit } from '../../../masking/credentials.ts';
import { maskRows } from '../../../masking/mask-rows.ts';
import type { TableGap } from '../../source.ts';
import { listIndexed, readSqlite, type SqliteCell, type SqliteTable } from './read-sqlite.ts';
import { createDatabaseVisitor } from './visit-database.ts';

type View = Awaited<ReturnType<typeof inspectView>>;

const batchRows = 2_000;
/** 1 GiB. */
const copyPagesMax = 2 ** 18;

/** Finds a view's columns and tables without running it. */
export function inspectView(path: string, name: string) {
  const { visit, close } = createDatabaseVisitor(path);
  return visit((db) => {
    const schema = db.prepare('SELECT * FROM sqlite_schema').all();
    const program = db.prepare(`EXPLAIN SELECT * FROM ${quoteName(name)}`).all();
    const pages = program
      .filter(({ opcode }) => opcode === 'OpenRead' || opcode === 'ReopenIdx')
      .map(({ p2 }) => p2);
    const used = schema.filter(({ rootpage }) => pages.includes(rootpage)).map((row) => row.tbl_name);
    const columns = db.prepare('SELECT name, type FROM pragma_table_xinfo(?)').all(name);
    // Search the schema's text for a collation, because probing a column of the view would run the view.
    const mayBeCollated = schema.some(
      (row) => [name, ...used].includes(row.name) && /\bcollate\b/i.test(String(row.sql)),
    );

    return {
      name,
      collated: columns
        .filter(({ type }) => mayBeCollated && /CHAR|CLOB|TEXT|^$/i.test(String(type)))
        .map((column) => String(column.name)),
      columns: columns.map((column) => ({ name: String(column.name), type: String(column.type) })),
      views: schema.filter(({ type }) => type === 'view').map(({ sql }) => String(sql)),
      tables: schema
        .filter((row) => row.type === 'table' && used.includes(row.name))
        .map((row) => ({
          name: row.name,
          sql: String(row.sql),
          indexed: listIndexed(db, { name: String(row.name) }),
        })),
    };
  }).finally(close);
}

/** A view may never end, so call this only in the process that runs SQL, which is killed at its deadline. */
export async function* readView(path: string, view: View, init: MaskInit, report: (gap: TableGap) => void) {
  // A database without a name is a temporary file that SQLite deletes.
  const copy = new DatabaseSync('', {
    enableForeignKeyConstraints: false,
    enableDoubleQuotedStringLiterals: true,
  });
  try {
    copy.exec(`PRAGMA trusted_schema = OFF; PRAGMA max_page_count = ${copyPagesMax}; BEGIN`);
    for await (const table of readSqlite(path)) {
      if (table.kind !== 'table') continue;
      const used = view.tables.find(({ name }) => name === table.name);
      // The view may also name a table that it does not read, as in a needless join.
      const columns = used ? declareColumns(copy, table, used.sql) : listColumns(table);
      copy.exec(`CREATE TABLE ${quoteName(table.name)} (${columns.join()})`);
      if (used === undefined) continue;

      for (const gap of await copyRows(copy, table, init)) report(gap);
      for (const column of used.indexed) {
        copy.exec(
          `CREATE INDEX ${quoteName(`${table.name} ${column}`)} ON ${quoteName(table.name)} (${column})`,
        );
      }
    }
    for (const sql of view.views) copy.prepare(sql).run();

    const statement = copy.prepare(`SELECT * FROM ${quoteName(view.name)}`);
    statement.setReturnArrays(true);
    statement.setReadBigInts(true);
    const rows: SqliteCell[][] = [];
    for (const row of statement.iterate() as unknown as Iterable<(SqliteCell | Uint8Array)[]>) {
      rows.push(row.map((cell) => (cell instanceof Uint8Array ? null : cell)));
      if (rows.length === batchRows) yield rows.splice(0);
    }
    yield rows;
  } finally {
    copy.close();
  }
}

const listColumns = ({ columns }: SqliteTable) => columns.map(({ name }) => quoteName(name));

/** With their types and collations, but without constraints, which masked values would break. Only an index reveals a collation. */
function declareColumns(copy: DatabaseSync, table: SqliteTable, sql: string): string[] {
  copy.exec('SAVEPOINT trial');
  copy.prepare(sql).run();
  copy.exec(`CREATE INDEX "all columns" ON ${quoteName(table.name)} (${listColumns(table).join()})`);
  const indexed = copy.prepare("SELECT coll FROM pragma_index_xinfo('all columns')").all();
  copy.exec('ROLLBACK TO trial; RELEASE trial');

  return table.columns.map(({ name, type }, at) => {
    const declared = type === '' || type === 'ANY' ? '' : quoteName(type);
    return `${quoteName(name)} ${declared} COLLATE ${quoteName(String(indexed[at]!.coll))}`;
  });
}

async function copyRows(copy: DatabaseSync, table: SqliteTable, { unmask }: MaskInit): Promise<TableGap[]> {
  const columns = table.columns.map(({ name }) => name);
  const insert = copy.prepare(
    `INSERT INTO ${quoteName(table.name)} (${listColumns(table).join()}, _rowid_) VALUES (${'?,'.repeat(columns.length)} ?)`,
  );
  const masked = new Set<string>();
  for await (const batch of table.batches()) {
    const { rows, maskedColumns } = await maskRows({ table: table.name, columns, unmask }, batch.rows);
    for (const column of maskedColumns) masked.add(column);
    for (const [at, row] of rows.entries()) insert.run(...row, batch.rowids?.[at] ?? null);
  }

  const gaps: TableGap[] = [];
  if (masked.size > 0) {
    gaps.push({
      severity: 'masked',
      text: `it reads ${table.name}, whose credentials in ${[...masked].join(', ')} are masked.`,
    });
  }
  if (table.columns.some(({ type }) => /BLOB/i.test(type))) {
    gaps.push({
      severity: 'assumed',
      text: `it reads ${table.name}, whose blobs are not shared, and count as null.`,
    });
  }
  return gaps;
}
