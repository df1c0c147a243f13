/** Erases removed text from an index file. By default it would stay in the full-text tables and in free pages. */

import { fsyncSync, readSync, statSync, writeSync } from 'node:fs';
import { basename, extname } from 'node:path';
import { toIndexText } from '../../../discovery/internal.ts';
import type { Database } from './search/database.ts';
import { tokenizer } from './search/words.ts';

interface Row {
  readonly id: number;
  readonly file: string;
  readonly title: string;
  readonly parents: string | null;
  readonly heading: string | null;
  readonly text: string;
}

/** For each type of b-tree page, the size of its header. */
const headerBytes: Readonly<Record<number, number>> = { 2: 12, 5: 12, 10: 8, 13: 8 };
/** Overflow and freelist pages begin with a page number. From this one on, its first byte could pass for a type. */
const pageCountMax = 2 ** 25;
const pagesPerRead = 256;
const inUse = 'another program is using the file';

/** Whether the index overwrites what it deletes. */
export const isErasing = (db: Database) =>
  db.count("SELECT count(*) FROM sqlite_schema WHERE name = 'words_content'") > 0;

/**
 * From now on, the index overwrites deleted data. FTS5 can remove a row's words in place only if it stores their
 * text, so `words` is built again with the text, once.
 */
export function makeErasing(db: Database): void {
  if (isErasing(db)) return;
  db.exec('PRAGMA secure_delete = ON');
  db.inTransaction(() => {
    db.exec(`DROP TABLE words; CREATE VIRTUAL TABLE words USING fts5(text, ${tokenizer});
      INSERT INTO words (words, rank) VALUES ('secure-delete', 1)`);
    const sql = `SELECT passages.id, file, title, parents, heading, text FROM passages
      JOIN documents ON documents.id = document WHERE vector NOT NULL ORDER BY passages.id`;
    for (const { id, file, title, parents, heading, text } of db.iterate<Row>(sql)) {
      const ownTitle = title === basename(file, extname(file)) ? '' : title;
      const indexed = toIndexText([file, ownTitle, ...JSON.parse(parents ?? '[]'), heading, text].join('\n'));
      db.run('INSERT INTO words (rowid, text) VALUES (?, ?)', id, indexed);
    }
  });
  rewriteIndex(db);
}

/**
 * Completes the erasure in an index that {@link isErasing}. It writes little more than the names of the documents.
 * @throws Error if another program is using the file. Nothing is lost, and a later call completes the erasure.
 */
export function eraseRemoved(db: Database): void {
  db.exec("INSERT INTO covers (covers) VALUES ('optimize')");
  // With auto_vacuum, the file has pointer-map pages, which may begin like a b-tree page.
  if (db.count('PRAGMA auto_vacuum') !== 0 || db.count('PRAGMA page_count') >= pageCountMax) rewriteIndex(db);
  else {
    emptyLog(db);
    db.inTransaction(() => {
      // With the write lock and an empty log, no checkpoint can change a page between reading and clearing it.
      if (statSync(`${db.file}-wal`).size > 0) throw new Error(inUse);
      clearUnallocated(db);
    }, 'IMMEDIATE');
    // Cached pages would bring the copies back.
    db.exec('PRAGMA shrink_memory');
  }
}

/** Erases by writing the whole file again. */
export function rewriteIndex(db: Database): void {
  for (const table of ['words', 'covers']) db.exec(`INSERT INTO ${table} (${table}) VALUES ('optimize')`);
  db.exec('VACUUM');
  emptyLog(db);
}

/** A checkpoint that a reader blocks does not fail. It reports that in its first column. */
function emptyLog(db: Database): void {
  if (db.count('PRAGMA wal_checkpoint(TRUNCATE)') !== 0) throw new Error(inUse);
}

/**
 * When SQLite moves a row to another page, a copy may stay in the page's unallocated region, where `secure_delete` does
 * not reach it. That region lies between the cell pointers and the cells ("Database File Format", 1.6), and is never read.
 */
function clearUnallocated(db: Database): void {
  const pageBytes = db.count('PRAGMA page_size');
  const pages = Buffer.alloc(pagesPerRead * pageBytes);
  const zeros = Buffer.alloc(pageBytes);
  // The first page has only the schema.
  for (let position = pageBytes, length = pages.length; length === pages.length; position += length) {
    length = readSync(db.descriptor, pages, 0, pages.length, position);
    for (let page = 0; page < length; page += pageBytes) {
      const header = headerBytes[pages[page]!];
      if (header === undefined) continue;
      const from = page + header + 2 * pages.readUInt16BE(page + 3);
      const count = page + pages.readUInt16BE(page + 5) - from;
      if (
        count > 0 &&
        from + count <= page + pageBytes &&
        !pages.subarray(from, from + count).equals(zeros.subarray(0, count))
      ) {
        writeSync(db.descriptor, zeros, 0, count, position + from);
      }
    }
  }
  fsyncSync(db.descriptor);
}
