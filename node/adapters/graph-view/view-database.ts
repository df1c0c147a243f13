/** The connection to one view. Writes join a transaction that stays open until `commit`. */
import { hash } from 'node:crypto';
import { closeSync, openSync } from 'node:fs';
import { DatabaseSync, type SQLInputValue, type StatementSync } from 'node:sqlite';

/** Filters make many different statements. */
const statementsMax = 500;
const cacheKibibytes = 16 * 1024;
const walBytesMax = 16 * 1024 * 1024;

export class ViewDatabase {
  /** Called with each error of SQLite, before it is thrown. */
  onError: ((error: unknown) => void) | undefined;
  readonly #database: DatabaseSync;
  readonly #statements = new Map<string, StatementSync>();
  readonly #savers: (() => void)[] = [];
  #hasFailed = false;

  constructor(file: string) {
    closeSync(openSync(file, 'a', 0o600));
    this.#database = new DatabaseSync(file);
  }

  /** A power failure may lose the last commits, which the log restores. */
  configure(): void {
    this.exec(`PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;
      PRAGMA checkpoint_fullfsync = ON; PRAGMA secure_delete = ON; PRAGMA cache_size = -${cacheKibibytes};
      PRAGMA journal_size_limit = ${walBytesMax}`);
  }

  exec(sql: string): void {
    this.#guard(() => this.#database.exec(sql));
  }

  /** Each row is an array of its columns. */
  rows<Row>(sql: string, ...values: readonly SQLInputValue[]): Row[] {
    return this.#guard(() => this.#prepare(sql).all(...values) as Row[]);
  }

  /** The first column of the first row. */
  value<Value>(sql: string, ...values: readonly SQLInputValue[]): Value | undefined {
    return this.rows<[Value | null]>(sql, ...values)[0]?.[0] ?? undefined;
  }

  /** The column `n` of all rows. One JSON text is several times faster to read than a row for each. */
  numbers(sql: string, ...values: readonly SQLInputValue[]): number[] {
    return JSON.parse(this.value<string>(`SELECT json_group_array(n) FROM (${sql})`, ...values)!);
  }

  /** Returns the id of the row that was inserted last. */
  run(sql: string, ...values: readonly SQLInputValue[]): number {
    if (!this.#database.isTransaction) this.exec('BEGIN');
    return this.#guard(() => Number(this.#prepare(sql).run(...values).lastInsertRowid));
  }

  readNote<Value>(name: string): Value | undefined {
    return this.value('SELECT value FROM notes WHERE name = ?', name);
  }

  writeNote(name: string, value: string | number): void {
    this.run('REPLACE INTO notes VALUES (?, ?)', name, value);
  }

  /** Registers a function that writes state from memory before each commit. */
  beforeCommit(save: () => void): void {
    this.#savers.push(save);
  }

  commit(): void {
    // After an error, the transaction may hold half of a change.
    if (!this.#database.isTransaction || this.#hasFailed) return;

    for (const save of this.#savers) save();
    this.exec('COMMIT');
  }

  close(): void {
    if (this.#database.isOpen) this.#database.close();
  }

  #prepare(sql: string): StatementSync {
    const known = this.#statements.get(sql);
    if (known !== undefined) return known;
    if (this.#statements.size >= statementsMax) this.#statements.clear();

    const statement = this.#database.prepare(sql);
    statement.setReturnArrays(true);
    this.#statements.set(sql, statement);
    return statement;
  }

  #guard<Result>(use: () => Result): Result {
    try {
      return use();
    } catch (error) {
      const isFirst = !this.#hasFailed;
      this.#hasFailed = true;
      if (isFirst) this.onError?.(error);
      throw error;
    }
  }
}

/** Escapes a key for a text column, because some versions of `node:sqlite` end a text at its first NUL. */
export const escapeKey = (key: string) => JSON.stringify(key).slice(1, -1);

export const unescapeKey = (text: string): string => (text.includes('\\') ? JSON.parse(`"${text}"`) : text);

/** Stands for a text in an index, so that the file does not hold the text. */
export const digestOf = (text: string) => hash('sha256', text, 'base64url').slice(0, 22);
