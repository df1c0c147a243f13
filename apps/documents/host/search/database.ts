/** A SQLite database that prepares each statement once. */
import { closeSync, openSync } from 'node:fs';
import { DatabaseSync, type SQLInputValue, type StatementSync } from 'node:sqlite';
import { oldestKey } from '../../../../protocol/collections/bounded.ts';
import { fieldsOf } from '../../../../protocol/fields-of.ts';

const rememberedMax = 2_000;

export class Database {
  readonly #db: DatabaseSync;
  readonly #statements = new Map<string, StatementSync>();
  #descriptor: number | undefined;
  #remembered = { changeCount: -1, results: new Map<string, unknown>() };

  constructor(file: string, schema: string) {
    this.#db = new DatabaseSync(file);
    try {
      this.exec(schema);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  exec(sql: string): void {
    this.#db.exec(sql);
  }

  all<Row>(sql: string, ...values: readonly SQLInputValue[]): Row[] {
    return this.#prepare(sql).all(...values) as Row[];
  }

  iterate<Row>(sql: string, ...values: readonly SQLInputValue[]): Iterable<Row> {
    return this.#prepare(sql).iterate(...values) as Iterable<Row>;
  }

  /** The first value of each row. */
  column<Value>(sql: string, ...values: readonly SQLInputValue[]): Value[] {
    return this.all<object>(sql, ...values).map((row) => Object.values(row)[0]);
  }

  count(sql: string, ...values: readonly SQLInputValue[]): number {
    return Number(this.column(sql, ...values)[0]);
  }

  /** The result of `read`, which runs again for the same key only after this connection has changed a row. */
  remember<Result>(key: string, read: () => Result): Result {
    // A rollback does not lower the count.
    if (this.#db.isTransaction) return read();
    const changeCount = this.count('SELECT total_changes()');
    if (changeCount !== this.#remembered.changeCount) this.#remembered = { changeCount, results: new Map() };
    const { results } = this.#remembered;
    const result = results.has(key) ? (results.get(key) as Result) : read();
    if (!results.delete(key) && results.size >= rememberedMax) results.delete(oldestKey(results));
    results.set(key, result);
    return result;
  }

  /** Returns the id of the row that was inserted last. */
  run(sql: string, ...values: readonly SQLInputValue[]): number {
    const statement = this.#prepare(sql);
    // A deletion in FTS5 inserts a row of its own with an id above 2^53, which Node.js refuses to return as a number.
    statement.setReadBigInts(true);
    return Number(statement.run(...values).lastInsertRowid);
  }

  inTransaction(write: () => void, mode: 'DEFERRED' | 'IMMEDIATE' = 'DEFERRED'): void {
    this.exec(`BEGIN ${mode}`);
    try {
      write();
      this.exec('COMMIT');
    } catch (error) {
      if (this.#db.isTransaction) this.exec('ROLLBACK');
      throw error;
    }
  }

  get file(): string {
    return this.#db.location()!;
  }

  /** A descriptor of the file. It stays open, because closing one releases the process's locks on the file. */
  get descriptor(): number {
    this.#descriptor ??= openSync(this.file, 'r+');
    return this.#descriptor;
  }

  close(): void {
    this.#db.close();
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
  }

  #prepare(sql: string): StatementSync {
    const statement = this.#statements.get(sql) ?? this.#db.prepare(sql);
    this.#statements.set(sql, statement);
    return statement;
  }
}

/** SQLITE_CORRUPT and SQLITE_NOTADB. A full disk, a lock or a missing permission says nothing about a file's content. */
const damageCodes = [11, 26];

/** The primary result code of an SQLite error. */
export const sqliteCodeOf = (error: unknown) => Number(fieldsOf(error).errcode ?? 0) & 0xff;

export const isDamage = (error: unknown) => damageCodes.includes(sqliteCodeOf(error));
