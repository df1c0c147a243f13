/**
 * Stores the bytes of the buckets named `erasable/…` so that a deletion leaves no copy in the file. SQLite moves the
 * rows of a changing table between pages, and even `secure_delete` can leave such copies behind. So these values are in
 * a table whose rows never move: it grows only at its end, and a deleted value is overwritten in place and used again.
 */
import type { DatabaseSync, StatementSync } from 'node:sqlite';

/** Sizes are rounded up to a multiple of this, so that a free cell often fits. */
const cellBytes = 32;

export const isErasable = (bucket: string) => bucket.startsWith('erasable/');

export function hasErasableValues(database: DatabaseSync): boolean {
  return database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'cells'").get() !== undefined;
}

/** A value is named by a pointer, `<cell> <length>`, which the store keeps in its place. */
export class ErasableValues {
  readonly #database: DatabaseSync;
  readonly #statements: Readonly<
    Record<'read' | 'append' | 'overwrite' | 'free' | 'findFree' | 'take', StatementSync>
  >;
  /** A crash may have come between a deletion and its checkpoint. */
  #isInLog = true;

  /** Call the constructor outside a transaction. */
  constructor(database: DatabaseSync) {
    // The pragma clears the first page of the table when that is split.
    database.exec(`PRAGMA secure_delete = FAST;
      CREATE TABLE IF NOT EXISTS cells (id INTEGER PRIMARY KEY, bytes BLOB NOT NULL);
      CREATE TABLE IF NOT EXISTS free_cells (size INTEGER, id INTEGER, PRIMARY KEY (size, id)) WITHOUT ROWID`);

    this.#database = database;
    this.#statements = {
      read: database.prepare('SELECT bytes FROM cells WHERE id = ?'),
      append: database.prepare('INSERT INTO cells (bytes) VALUES (?)'),
      overwrite: database.prepare('UPDATE cells SET bytes = ? WHERE id = ?'),
      free: database.prepare('INSERT INTO free_cells VALUES (?, ?)'),
      findFree: database.prepare('SELECT id FROM free_cells WHERE size = ? LIMIT 1'),
      take: database.prepare('DELETE FROM free_cells WHERE size = ? AND id = ?'),
    };
    this.clearLog();
  }

  read(pointer: string): Uint8Array {
    const { id, length } = readPointer(pointer);
    return (this.#statements.read.get(id)!.bytes as Uint8Array).subarray(0, length);
  }

  /** Returns the value's pointer. */
  add(value: Uint8Array): string {
    const { append, overwrite, findFree, take } = this.#statements;
    const cell = emptyCell(value.length);
    cell.set(value);

    const id = findFree.get(cell.length)?.id;
    if (id === undefined) return `${append.run(cell).lastInsertRowid} ${value.length}`;

    take.run(cell.length, id);
    overwrite.run(cell, id);
    return `${id} ${value.length}`;
  }

  erase(pointer: string): void {
    const { id, length } = readPointer(pointer);
    const cell = emptyCell(length);
    this.#statements.overwrite.run(cell, id);
    this.#statements.free.run(cell.length, id);
    this.#isInLog = true;
  }

  /** Removes erased values from the write-ahead log. Call it after a commit. */
  clearLog(): void {
    if (this.#isInLog) this.#database.exec('PRAGMA wal_checkpoint(TRUNCATE)');
    this.#isInLog = false;
  }
}

const emptyCell = (length: number) => new Uint8Array(cellBytes * Math.ceil(Math.max(1, length) / cellBytes));

function readPointer(pointer: string): { readonly id: number; readonly length: number } {
  const [id, length] = pointer.split(' ');
  return { id: Number(id), length: Number(length) };
}
