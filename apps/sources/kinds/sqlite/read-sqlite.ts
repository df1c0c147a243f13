/** Reads the tables of a SQLite file in short batches, while another program may write it. Nothing is masked yet. */
import type { DatabaseSync } from 'node:sqlite';
import { createDatabaseVisitor } from './visit-database.ts';

/** Integers are `bigint`. Blobs are not read, and are `null`. */
export type SqliteCell = string | number | bigint | null;

export interface SqliteBatch {
  readonly rows: readonly (readonly SqliteCell[])[];
  /** The rowid of each row. Absent if the table has no rowids. */
  readonly rowids: readonly bigint[] | undefined;
}

/** Values of an indexed column. Both ends are included. */
export interface IndexRange {
  readonly column: string;
  readonly min: SqliteCell;
  readonly max: SqliteCell;
}

export interface BatchInit {
  /** Reads only these rows, in the order of their index. */
  readonly range?: IndexRange | undefined;
  readonly isNewestFirst?: boolean;
  /** Gives each cell as SQLite writes it as text, cut to this length. */
  readonly textCharsMax?: number;
  /** Asked before each batch. Rows that contain none of these texts, in any case, may be skipped. */
  readonly needles?: () => readonly string[] | undefined;
}

export interface SqliteTable {
  readonly name: string;
  /** Views and virtual tables are only named, because reading them would hold a lock for unbounded time. They have no columns. */
  readonly kind: 'table' | 'view' | 'virtual';
  /** `type` is the declared one, which a cell need not have. */
  readonly columns: readonly { readonly name: string; readonly type: string }[];
  readonly foreignKeys: readonly (readonly [column: string, table: string])[];
  /** The columns that SQLite compares without their case, or without trailing spaces. */
  readonly collated: readonly string[];
  /** Each batch is a transaction of its own. A row that exists throughout, with the same key, is read exactly once. */
  batches(init?: BatchInit): AsyncGenerator<SqliteBatch>;
  /** UTC, if the schema shows that SQLite itself or a known framework writes the times. */
  readonly zone: string | undefined;
  /** The answer may overestimate a table from which rows were deleted. */
  hasMoreRows(count: number): Promise<boolean>;
  /** The least and the greatest value of a column, if an index begins with it. */
  readRange(column: string): Promise<IndexRange | undefined>;
  /** The rows that have one of these values in the first column of an index. */
  findRows(keys: readonly string[], textCharsMax: number): Promise<SqliteBatch>;
  readRow(rowid: bigint, textCharsMax: number): Promise<SqliteBatch>;
}

type Layout = ReturnType<typeof readLayout>;
type Values = readonly SqliteCell[];

/** The number of rows adapts, so that a batch holds its lock for about this time. */
const batchMs = 20;
const batchRows = { min: 256, max: 32_768 } as const;
const batchCharsMax = 8 * 2 ** 20;
const foundRowsMax = 10_000;
const utcSchema = /CURRENT_TIMESTAMP|'now'\)|django_migrations|ar_internal_metadata/i;

const quote = (name: unknown) => `"${String(name).replaceAll('"', '""')}"`;

/** Read a table's batches inside the loop over the tables. @throws Error if the file is damaged, or stays locked */
export async function* readSqlite(path: string): AsyncGenerator<SqliteTable> {
  const { visit, close } = createDatabaseVisitor(path);

  async function* readBatches(layout: Layout, init: BatchInit = {}): AsyncGenerator<SqliteBatch> {
    let from: Values | undefined = layout.kind === 'table' ? [] : undefined;
    let count: number = batchRows.min;
    while (from !== undefined) {
      const { next, tookMs, ...batch } = await visit((db) => readBatch(db, layout, init, from!, count));
      yield batch;
      from = next;
      count = tookMs < batchMs ? Math.min(batchRows.max, count * 2) : Math.max(batchRows.min, count / 2);
    }
  }

  try {
    const listing =
      "SELECT name, type, wr FROM pragma_table_list WHERE name NOT GLOB 'sqlite_*' AND type != 'shadow'";
    const layouts = await visit((db) =>
      db
        .prepare(listing)
        .all()
        .map((table) => readLayout(db, table)),
    );
    const schema = await visit((db) =>
      String(db.prepare('SELECT group_concat(sql) AS text FROM sqlite_schema').get()!.text),
    );
    const zone = utcSchema.test(schema) && !/localtime/i.test(schema) ? 'UTC' : undefined;

    for (const layout of layouts) {
      yield {
        ...layout,
        zone,
        batches: (init) => readBatches(layout, init),
        hasMoreRows: (count) => visit((db) => hasMoreRows(db, layout, count)),
        readRange: (column) => visit((db) => readRange(db, layout, column)),
        findRows: (keys, charsMax) =>
          visit((db) => findRows(db, layout, listIndexed(db, layout), keys, charsMax)),
        readRow: (rowid, charsMax) =>
          visit((db) => findRows(db, layout, [layout.keys[0]!.column], [rowid], charsMax)),
      };
    }
  } finally {
    close();
  }
}

function readLayout(db: DatabaseSync, table: Record<string, unknown>) {
  const name = String(table.name);
  const kind = table.type as SqliteTable['kind'];
  const list = (sql: string) => (kind === 'table' ? db.prepare(sql).all(name) : []);
  const columns = list('SELECT name, type FROM pragma_table_xinfo(?)').map((row) => ({
    name: String(row.name),
    type: String(row.type),
  }));

  const hasRowid = table.wr === 0;
  const rowid = ['_rowid_', 'rowid'].find((alias) =>
    columns.every((column) => column.name.toLowerCase() !== alias),
  );
  const keys = hasRowid
    ? [{ column: rowid ?? 'oid', collation: '' }]
    : list('SELECT name, coll FROM pragma_index_xinfo(?) WHERE key').map((row) => ({
        column: quote(row.name),
        collation: `COLLATE ${quote(row.coll)}`,
      }));
  const foreignKeys = list('SELECT "from", "table" FROM pragma_foreign_key_list(?)').map(
    (row) => [String(row.from), String(row.table)] as const,
  );
  const mayBeCollated =
    list("SELECT 1 FROM sqlite_schema WHERE name = ? AND sql LIKE '%collate%'").length > 0;
  const collated = mayBeCollated ? listCollated(db, name, columns) : [];
  return { name, kind, columns, hasRowid, keys, foreignKeys, collated };
}

/** No pragma tells a column's collation, but a union compares by that of its first part. No row is read. */
function listCollated(db: DatabaseSync, table: string, columns: SqliteTable['columns']): string[] {
  function isCollated(column: string): boolean {
    const none = `SELECT ${quote(column)} FROM ${quote(table)} WHERE 0`;
    try {
      return db.prepare(`${none} UNION SELECT 'a' UNION SELECT 'A' UNION SELECT 'a '`).all().length < 3;
    } catch {
      // Only the file's application has its collation.
      return true;
    }
  }
  return columns.map(({ name }) => name).filter(isCollated);
}

const listCells = ({ columns }: Layout) =>
  columns.map(({ name }) => `iif(typeof(${quote(name)}) = 'blob', NULL, ${quote(name)})`);

function hasMoreRows(db: DatabaseSync, { name, hasRowid, keys }: Layout, count: number): boolean {
  const edge = (end: string) => `(SELECT ${end}(${keys[0]!.column}) FROM ${quote(name)})`;
  const hasRowAt = (offset: number) =>
    db.prepare(`SELECT 1 FROM ${quote(name)} LIMIT 1 OFFSET ?`).get(offset) !== undefined;
  if (!hasRowid) return hasRowAt(count);
  // Counting would take as long as a scan. A few rows may have distant ids.
  return (
    db.prepare(`SELECT 1 WHERE ${edge('max')} - ${edge('min')} > ?`).get(count) !== undefined &&
    hasRowAt(batchRows.max)
  );
}

/** An `INTEGER PRIMARY KEY` has no index of its own. */
export function listIndexed(db: DatabaseSync, { name }: Pick<Layout, 'name'>): string[] {
  const sql = `SELECT x.name, coll FROM pragma_index_list($name) AS i, pragma_index_xinfo(i.name) AS x
    WHERE seqno = 0 AND NOT partial AND x.name IS NOT NULL
    UNION SELECT name, 'BINARY' FROM pragma_table_xinfo($name) WHERE pk = 1 AND type LIKE 'integer'`;
  return db
    .prepare(sql)
    .all({ name })
    .map((row) => `${quote(row.name)} COLLATE ${quote(row.coll)}`);
}

function readRange(db: DatabaseSync, layout: Layout, column: string): IndexRange | undefined {
  const indexed = `${quote(column)} COLLATE "BINARY"`;
  if (!layout.hasRowid || !listIndexed(db, layout).includes(indexed)) return undefined;

  const edge = (order: string) =>
    `(SELECT ${indexed} FROM ${quote(layout.name)} WHERE ${quote(column)} NOTNULL ORDER BY ${indexed} ${order} LIMIT 1)`;
  const statement = db.prepare(`SELECT ${edge('ASC')} AS min, ${edge('DESC')} AS max`);
  statement.setReadBigInts(true);
  return { column, ...(statement.get() as Pick<IndexRange, 'min' | 'max'>) };
}

function findRows(
  db: DatabaseSync,
  layout: Layout,
  columns: readonly string[],
  keys: Values,
  charsMax: number,
): SqliteBatch {
  // A column without a type does not convert a text.
  const values = [...keys, ...keys.flatMap((key) => (/^\d{1,18}$/.test(String(key)) ? BigInt(key!) : []))];
  const cells = [
    layout.keys[0]!.column,
    ...listCells(layout).map((cell) => `substr(${cell}, 1, ${charsMax})`),
  ];
  const found = new Map<string, Values>();

  for (const column of columns) {
    const statement = db.prepare(
      `SELECT ${cells.join()} FROM ${quote(layout.name)} WHERE ${column} IN (${values.map(() => '?').join()}) LIMIT ${foundRowsMax}`,
    );
    statement.setReturnArrays(true);
    statement.setReadBigInts(true);
    for (const row of statement.all(...values) as unknown as Values[]) found.set(row.join('\0'), row);
  }
  const rows = [...found.values()].reverse();
  return {
    rows: rows.map((row) => row.slice(1)),
    rowids: layout.hasRowid ? rows.map(([id]) => id as bigint) : undefined,
  };
}

/** `from` is the key of the first row, or empty at the start. A needle is only ever a bound value. */
function readBatch(db: DatabaseSync, layout: Layout, init: BatchInit, from: Values, count: number) {
  const startMs = performance.now();
  const { isNewestFirst, textCharsMax, range } = init;
  const keys = range
    ? [{ column: quote(range.column), collation: 'COLLATE BINARY' }, ...layout.keys]
    : layout.keys;
  const key = keys.map(({ column }) => column).join();
  const order = keys
    .map(({ column, collation }) => `${column} ${collation} ${isNewestFirst ? 'DESC' : ''}`)
    .join();
  const conditions = ['1'];
  const values: SqliteCell[] = [];

  function bound(operator: string, limit: Values): void {
    const used = keys.slice(0, limit.length);
    conditions.push(
      `(${used.map(({ column }) => column).join()}) ${operator} (${used.map(({ collation }) => `? ${collation}`).join()})`,
    );
    values.push(...limit);
  }
  function select(what: string, limit = ''): Iterable<Values> {
    const statement = db.prepare(
      `SELECT ${what} FROM ${quote(layout.name)} WHERE ${conditions.join(' AND ')} ORDER BY ${order} ${limit}`,
    );
    statement.setReturnArrays(true);
    statement.setReadBigInts(true);
    return statement.iterate(...values) as unknown as Iterable<Values>;
  }

  if (from.length > 0) bound(isNewestFirst ? '<=' : '>=', from);
  else if (range) bound(isNewestFirst ? '<=' : '>=', [isNewestFirst ? range.max : range.min]);
  if (range) bound(isNewestFirst ? '>=' : '<=', [isNewestFirst ? range.min : range.max]);
  let [next] = select(key, `LIMIT 1 OFFSET ${count}`);
  // If the range had two ends, SQLite might scan the index up to the farther end.
  if (next !== undefined && !range) bound(isNewestFirst ? '>' : '<', next);

  const cells = listCells(layout);
  const needles = range ? undefined : init.needles?.();
  // SQLite folds the case of ASCII letters only.
  if (needles?.every((needle) => /^[ -~]*$/.test(needle))) {
    const matches = ['0', ...needles.map(() => 'instr(joined, lower(?))')].join(' OR ');
    conditions.push(`(SELECT ${matches} FROM (SELECT lower(concat_ws(' ', ${cells.join()})) AS joined))`);
    values.push(...needles);
  }

  const shown =
    textCharsMax === undefined ? cells : cells.map((cell) => `substr(${cell}, 1, ${textCharsMax})`);
  const rows: Values[] = [];
  const rowids: bigint[] | undefined = layout.hasRowid ? [] : undefined;
  let chars = 0;
  for (const row of select([key, ...shown].join(), `LIMIT ${count}`)) {
    if (chars > batchCharsMax) {
      next = row.slice(0, keys.length);
      break;
    }
    for (const cell of row) if (typeof cell === 'string') chars += cell.length;
    rows.push(row.slice(keys.length));
    rowids?.push(row[keys.length - 1] as bigint);
  }
  return { rows, rowids, next, tookMs: performance.now() - startMs };
}
