/** The small maps of the graph, such as each entity's attestations. */
import type { Groups } from '../../../crdt/graph/index.ts';
import { escapeKey, unescapeKey, type ViewDatabase } from './view-database.ts';

export const groupSchema =
  'CREATE TABLE maps (kind TEXT, name TEXT, key TEXT, value TEXT, PRIMARY KEY (kind, name, key)) WITHOUT ROWID;';

export class SqliteGroups<Value> implements Groups<Value> {
  readonly #database: ViewDatabase;
  readonly #kind: string;

  constructor(database: ViewDatabase, kind: string) {
    this.#database = database;
    this.#kind = kind;
  }

  get(group: string): ReadonlyMap<string, Value> {
    const sql = 'SELECT key, value FROM maps WHERE kind = ? AND name = ?';
    const rows = this.#database.rows<[string, string]>(sql, this.#kind, escapeKey(group));
    return new Map(rows.map(([key, value]) => [unescapeKey(key), JSON.parse(value)]));
  }

  set(group: string, key: string, value: Value): void {
    const sql = 'REPLACE INTO maps VALUES (?, ?, ?, ?)';
    this.#database.run(sql, this.#kind, escapeKey(group), escapeKey(key), JSON.stringify(value));
  }

  delete(group: string, key: string): void {
    const sql = 'DELETE FROM maps WHERE kind = ? AND name = ? AND key = ?';
    this.#database.run(sql, this.#kind, escapeKey(group), escapeKey(key));
  }

  names(): readonly string[] {
    const rows = this.#database.rows<[string]>('SELECT DISTINCT name FROM maps WHERE kind = ?', this.#kind);
    return rows.map(([name]) => unescapeKey(name));
  }
}
