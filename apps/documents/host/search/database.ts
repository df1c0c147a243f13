/** A SQLite database that prepares each statement once. */
import { closeSync, openSync } from 'node:fs';
import { DatabaseSync, type SQLInputValue, type StatementSync } from 'node:sqlite';

export class Database {
  readonly #db: DatabaseSync;
  readonly #statements = new Map<string, StatementSync>();
  #descriptor: number | undefined;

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

  /** Returns the id of the row that was inserted last. */
  run(sql: string, ...values: readonly SQLInputValue[]): number {
    return Number(this.#prepare(sql).run(...values).lastInsertRowid);
  }

  inTransaction(write: () => void): void {
    this.exec('BEGIN');
    try {
      write();
      this.exec('COMMIT');
    } catch (error) {
      if (this.#db.isTransaction) this.exec('ROLLBACK');
      throw error;
    }
  }

  /** A descriptor of the file. It stays open, because closing one releases the process's locks on the file. */
  get descriptor(): number {
    this.#descriptor ??= openSync(this.#db.location()!, 'r+');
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
export const sqliteCodeOf = (error: unknown) => Number(Object(error).errcode ?? 0) & 0xff;

export const isDamage = (error: unknown) => damageCodes.includes(sqliteCodeOf(error));
