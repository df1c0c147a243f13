/**
 * Up to 0.13.0, a store's table was `WITHOUT ROWID`. There, a comparison of keys reads whole rows, so long rows slow
 * down the access to all others. Every release reads both forms with the same statements.
 */
import type { DatabaseSync } from 'node:sqlite';

export const createTable = (name: string) =>
  `CREATE TABLE ${name} (bucket TEXT NOT NULL, key TEXT NOT NULL, value NOT NULL, PRIMARY KEY (bucket, key))`;

export function hasEarlierTable(database: DatabaseSync): boolean {
  return database.prepare("SELECT wr FROM pragma_table_list('kv')").get()?.wr === 1;
}

/** Copies all rows in one transaction. If that fails, the caller must roll it back. */
export function convertTable(database: DatabaseSync): void {
  database.exec(`BEGIN IMMEDIATE;
    ${createTable('converted')};
    INSERT INTO converted SELECT bucket, key, value FROM kv;
    DROP TABLE kv;
    ALTER TABLE converted RENAME TO kv;
    COMMIT`);
}
