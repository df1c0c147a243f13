/** The search index: an FTS5 table of hashed words, and the vectors of two embedders. */
import { crc32 } from 'node:zlib';
import type { EntityFilter } from '../../../crdt/graph/index.ts';
import type { EmbedderKind, TextIndex, VectorTable } from '../../runtime/graph/index.ts';
import { findNarrowIndex, toCondition } from './plan-selection.ts';
import type { SqliteEntities } from './sqlite-entities.ts';
import { unescapeKey, type ViewDatabase } from './view-database.ts';

const vectorTables = ['builtinVectors', 'builtinSketches', 'modelVectors', 'modelSketches'];

export const textSchema = `
  CREATE VIRTUAL TABLE words USING fts5(hashes, tokenize = ascii, detail = none, columnsize = 0);
  INSERT INTO words (words, rank) VALUES ('secure-delete', 1);
  ${vectorTables.map((table) => `CREATE TABLE ${table} (n INTEGER PRIMARY KEY, bytes BLOB);`).join('')}`;

const pageRows = 2_000;

/** In a query, this text matches the rows that have all the words. */
const hashWords = (words: readonly string[]) => words.map((word) => crc32(word).toString(36)).join(' ');

export class SqliteTexts implements TextIndex {
  readonly #database: ViewDatabase;
  readonly #entities: SqliteEntities;
  /** New rows are inserted together, because FTS5 writes a segment whenever another statement makes a savepoint. */
  readonly #unwritten = new Map<number, string>();

  constructor(database: ViewDatabase, entities: SqliteEntities) {
    this.#database = database;
    this.#entities = entities;
    database.beforeCommit(() => this.#writeWords());
  }

  get lastNumber(): number {
    return this.#entities.lastNumber;
  }

  put(id: string, words: readonly string[]): void {
    this.#unwritten.set(this.#entities.added.get(id) ?? this.#renumber(id), hashWords(words));
    this.#entities.added.delete(id);
    if (this.#unwritten.size >= pageRows) this.#writeWords();
  }

  #writeWords(): void {
    for (const row of [...this.#unwritten].sort(([a], [b]) => a - b)) {
      this.#database.run('INSERT INTO words (rowid, hashes) VALUES (CAST(? AS INTEGER), ?)', ...row);
    }
    this.#unwritten.clear();
  }

  #renumber(id: string): number {
    const old = this.numberOf(id)!;
    const number = this.#entities.nextNumber();
    this.#deleteText(old);
    this.#database.run('UPDATE entities SET n = ? WHERE n = ?', number, old);
    return number;
  }

  delete(id: string): void {
    const { added, removed } = this.#entities;
    const number = removed.get(id);
    if (number !== undefined) this.#deleteText(number);
    removed.delete(id);
    added.delete(id);
  }

  #deleteText(number: number): void {
    if (!this.#unwritten.delete(number)) {
      this.#database.run('DELETE FROM words WHERE rowid = CAST(? AS INTEGER)', number);
    }
    for (const table of vectorTables) this.#database.run(`DELETE FROM ${table} WHERE n = ?`, number);
  }

  idOf(number: number): string | undefined {
    const id = this.#database.value<string>('SELECT id FROM entities WHERE n = ?', number);
    return id && unescapeKey(id);
  }

  numberOf(id: string): number | undefined {
    return this.#entities.numberOf(id);
  }

  find(words: readonly string[], limit: number): number[] {
    if (words.length === 0) return [];

    this.#writeWords();
    const sql = 'SELECT rowid AS n FROM words WHERE words MATCH ? ORDER BY rowid DESC LIMIT +?';
    return this.#database.numbers(sql, hashWords(words), limit);
  }

  selectFew(filter: EntityFilter, limit: number): number[] | undefined {
    const index = findNarrowIndex(this.#database, filter, limit);
    if (index === undefined && this.#entities.size > limit) return undefined;

    const { sql, values } = toCondition(filter);
    const query = `SELECT n FROM entities INDEXED BY ${index ?? 'idIndex'} WHERE ${sql} LIMIT +?`;
    const numbers = this.#database.numbers(query, ...values, limit + 1);
    return numbers.length > limit ? undefined : numbers;
  }

  keep(numbers: readonly number[], filter: EntityFilter): number[] {
    const { sql, values } = toCondition(filter);
    const query = `SELECT n FROM entities NOT INDEXED WHERE n IN (SELECT value FROM json_each(?)) AND ${sql}`;
    const kept = new Set(this.#database.numbers(query, JSON.stringify(numbers), ...values));
    return numbers.filter((number) => kept.has(number));
  }

  vectors(embedder: EmbedderKind, space: string): VectorTable {
    const database = this.#database;
    const vectors = `${embedder}Vectors`;
    const sketches = `${embedder}Sketches`;
    if (database.readNote(embedder) !== space) {
      for (const table of [vectors, sketches]) database.run(`DELETE FROM ${table}`);
      database.writeNote(embedder, space);
    }

    return {
      pending: (limit) =>
        database.numbers(
          `SELECT n FROM entities WHERE n > ifnull((SELECT max(n) FROM ${vectors}), 0) ORDER BY n LIMIT +?`,
          limit,
        ),
      get(number) {
        const bytes = database.value<Uint8Array>(`SELECT bytes FROM ${vectors} WHERE n = ?`, number);
        return bytes && new Int8Array(bytes.buffer, bytes.byteOffset, bytes.length);
      },
      put(number, { buffer, byteOffset, length }, sketch) {
        database.run(
          `REPLACE INTO ${vectors} VALUES (?, ?)`,
          number,
          new Uint8Array(buffer, byteOffset, length),
        );
        database.run(`REPLACE INTO ${sketches} VALUES (?, ?)`, number, sketch);
      },
      *sketches() {
        const sql = `SELECT n, bytes FROM ${sketches} WHERE n > ? ORDER BY n LIMIT ${pageRows}`;
        const pageAfter = (number: number) => database.rows<[number, Uint8Array]>(sql, number);
        for (let page = pageAfter(0); page.length > 0; page = pageAfter(page.at(-1)![0])) yield* page;
      },
    };
  }
}
