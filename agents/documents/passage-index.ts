/** The passages of one owner in SQLite, for hybrid search: FTS5 finds words, and an exact scan finds embeddings. */
import { hash } from 'node:crypto';
import { basename, extname } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import {
  type Excerpt,
  type Extracted,
  findTitlesIn,
  type ScoredExcerpt,
  titleBonus,
  type UnreadFile,
} from '../../client/documents/index.ts';
import { compareQuantized } from '../../discovery/embed/index.ts';
import { FlatVectorIndex } from '../../discovery/vector-index.ts';
import { listQueryTerms, toIndexText } from './words.ts';

const schema = `
  PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;
  CREATE TABLE IF NOT EXISTS settings (name TEXT PRIMARY KEY, value TEXT);
  CREATE TABLE IF NOT EXISTS files (source TEXT PRIMARY KEY, stamp TEXT, digest TEXT, unread TEXT);
  CREATE TABLE IF NOT EXISTS passages (
    id INTEGER PRIMARY KEY AUTOINCREMENT, source TEXT, file TEXT, page INT, heading TEXT, line INT, text TEXT, vector BLOB);
  CREATE INDEX IF NOT EXISTS by_source ON passages (source);
  CREATE INDEX IF NOT EXISTS unembedded ON passages (id) WHERE vector IS NULL;
  CREATE VIRTUAL TABLE IF NOT EXISTS words USING fts5(
    text, content = '', contentless_delete = 1, tokenize = 'porter unicode61 remove_diacritics 2');`;

/** Candidates from each of the two searches. */
const candidatesMax = 50;
const termsMax = 48;
/** BM25 ranks by the rarest terms, up to this many matches. Commoner terms still count in the final score. */
const rankedMatchesMax = 5_000;

interface Row {
  readonly id: number;
  readonly file: string;
  readonly page: number | null;
  readonly heading: string | null;
  readonly line: number | null;
  readonly text: string;
  readonly vector: Uint8Array | null;
}

export interface IndexedPassage {
  readonly id: number;
  /** The text that is embedded: the passage's heading and its text. */
  readonly text: string;
  readonly vector: Int8Array | undefined;
}

/** Combines the share of the query's words that a passage has with the cosine of their embeddings, if there are any. */
export type ScorePassage = (coverage: number, similarity: number | undefined) => number;

export class PassageIndex {
  readonly #db: DatabaseSync;
  readonly #statements = new Map<string, ReturnType<DatabaseSync['prepare']>>();
  #vectors: FlatVectorIndex<number> | undefined;
  #size: number;

  /** `file` may be `:memory:`. */
  constructor(file: string) {
    this.#db = new DatabaseSync(file);
    this.#db.exec(schema);
    this.#size = this.#count('SELECT count(*) FROM passages');
  }

  get size(): number {
    return this.#size;
  }

  /** The stamp of every indexed file. */
  stamps(): ReadonlyMap<string, string> {
    const rows = this.#all<{ source: string; stamp: string }>('SELECT source, stamp FROM files');
    return new Map(rows.map(({ source, stamp }) => [source, stamp]));
  }

  /** The files that have passages. Each entry of an archive counts as a file. */
  files(): readonly string[] {
    return this.#all<{ file: string }>('SELECT DISTINCT file FROM passages').map(({ file }) => file);
  }

  /** A digest of all indexed text. */
  version(): string {
    return hash('sha256', JSON.stringify(this.#all('SELECT digest FROM files ORDER BY source'))).slice(0, 12);
  }

  unread(): readonly UnreadFile[] {
    const rows = this.#all<{ unread: string }>(
      "SELECT unread FROM files WHERE unread != '[]' ORDER BY source",
    );
    return rows.flatMap(({ unread }) => JSON.parse(unread));
  }

  /** Replaces a file's passages. Those whose text is unchanged keep their vectors. */
  put(source: string, stamp: string, { excerpts, unread }: Extracted): void {
    this.#inTransaction(() => {
      const before = this.#all<Row>('SELECT * FROM passages WHERE source = ?', source);
      const vectors = new Map(before.map((row) => [withContext(row), row.vector]));
      this.#delete(source);
      const digest = hash('sha256', JSON.stringify(excerpts));
      this.#run('INSERT INTO files VALUES (?, ?, ?, ?)', source, stamp, digest, JSON.stringify(unread));
      for (const excerpt of excerpts) {
        const { file, page = null, heading = null, line = null, text } = excerpt;
        const vector = vectors.get(withContext(excerpt)) ?? null;
        const insert = 'INSERT INTO passages VALUES (NULL, ?, ?, ?, ?, ?, ?, ?)';
        const id = this.#run(insert, source, file, page, heading, line, text, vector);
        this.#run(
          'INSERT INTO words (rowid, text) VALUES (?, ?)',
          id,
          toIndexText(`${file}\n${heading ?? ''}\n${text}`),
        );
        if (vector !== null) this.#vectors?.set(`${id}`, toVector(vector), id);
      }
      this.#size += excerpts.length;
    });
  }

  remove(source: string): void {
    this.#inTransaction(() => this.#delete(source));
  }

  /** Chooses the embedding model and loads its vectors into memory. Vectors of another model are discarded. */
  useSpace(space: string, dimensions: number): void {
    const [stored] = this.#all<{ value: string }>("SELECT value FROM settings WHERE name = 'space'");
    if (stored?.value !== space)
      this.#inTransaction(() => {
        this.#run('UPDATE passages SET vector = NULL');
        this.#run("REPLACE INTO settings VALUES ('space', ?)", space);
      });
    this.#vectors = new FlatVectorIndex(Math.ceil(dimensions / 4) * 4);
    for (const { id, vector } of this.#prepare(
      'SELECT id, vector FROM passages WHERE vector NOT NULL',
    ).iterate())
      this.#vectors.set(`${id}`, toVector(vector as Uint8Array), id as number);
  }

  get embeddedCount(): number {
    return this.#vectors?.size ?? 0;
  }

  /** The newest first, so that an edit does not wait for a long first run. */
  unembedded(limit: number): readonly IndexedPassage[] {
    return this.#all<Row>('SELECT * FROM passages WHERE vector IS NULL ORDER BY id DESC LIMIT ?', limit).map(
      toIndexed,
    );
  }

  setVectors(vectors: readonly (readonly [id: number, vector: Int8Array])[]): void {
    this.#inTransaction(() => {
      for (const [id, vector] of vectors) {
        const update = this.#prepare('UPDATE passages SET vector = ? WHERE id = ?');
        // The file may have changed while its passages were embedded.
        if (update.run(vector, id).changes > 0) this.#vectors?.set(`${id}`, vector, id);
      }
    });
  }

  /** Up to `limit` passages from all over the index. The same index gives the same sample. */
  sample(limit: number): readonly IndexedPassage[] {
    const ids = 'SELECT id FROM passages INDEXED BY by_source ORDER BY id * 2654435761 % 4294967296 LIMIT ?';
    return this.#all<Row>(`SELECT * FROM passages WHERE id IN (${ids}) ORDER BY file, id`, limit).map(
      toIndexed,
    );
  }

  /**
   * BM25 scores depend on the collection, so they only nominate candidates. The lexical part of the score is the
   * IDF-weighted share of the query's terms, in which a term that this owner lacks weighs most.
   */
  search(
    query: string,
    vector: Int8Array | undefined,
    limit: number,
    score: ScorePassage,
  ): readonly ScoredExcerpt[] {
    const terms = [...listQueryTerms(query)]
      .slice(0, termsMax)
      .map(([term, prior]) => {
        const count = this.#count('SELECT count(*) FROM words WHERE words MATCH ?', `"${term}"`);
        return { match: `"${term}"`, count, weight: prior * Math.log(1 + (this.#size + 1) / (count + 0.5)) };
      })
      .sort((a, b) => a.count - b.count);
    const present = terms.filter(({ count }) => count > 0);
    const near = vector && this.#vectors?.search(vector, { limit: candidatesMax });
    const ids = JSON.stringify([
      ...new Set([...this.#rankByWords(present), ...(near ?? []).map((hit) => hit.payload)]),
    ]);
    const totalWeight = terms.reduce((sum, { weight }) => sum + weight, 0);
    const coverage = new Map<number, number>();
    // Scanning a rare term's matches is quicker than seeking each candidate; the unary plus makes SQLite do so.
    const among = (count: number) =>
      `SELECT rowid AS id FROM words WHERE words MATCH ? AND ${count < rankedMatchesMax ? '+' : ''}rowid IN (SELECT value FROM json_each(?))`;
    for (const { match, weight, count } of present)
      for (const { id } of this.#all<{ id: number }>(among(count), match, ids))
        coverage.set(id, (coverage.get(id) ?? 0) + weight / totalWeight);
    const isNamed = findTitlesIn(query);
    const order = new Map((JSON.parse(ids) as number[]).map((id, at) => [id, at]));
    return this.#all<Row>('SELECT * FROM passages WHERE id IN (SELECT value FROM json_each(?))', ids)
      .sort((a, b) => order.get(a.id)! - order.get(b.id)!)
      .map((row) => {
        const similarity = vector && row.vector ? compareQuantized(vector, toVector(row.vector)) : undefined;
        const excerpt = toExcerpt(row);
        const exact = score(coverage.get(row.id) ?? 0, similarity) + (isNamed(excerpt) ? titleBonus : 0);
        return { ...excerpt, score: Math.round(Math.max(0, Math.min(1, exact)) * 1_000) / 1_000 };
      })
      .sort((a, b) => b.score - a.score)
      .slice(0, limit);
  }

  close(): void {
    this.#db.close();
  }

  #rankByWords(
    rarestFirst: readonly { readonly match: string; readonly count: number }[],
  ): readonly number[] {
    let matchCount = 0;
    const used = rarestFirst.filter(({ count }, at) => {
      matchCount += count;
      return at === 0 || matchCount <= rankedMatchesMax;
    });
    if (used.length === 0) return [];
    const ranked = 'SELECT rowid AS id FROM words WHERE words MATCH ? ORDER BY rank LIMIT ?';
    return this.#all<Row>(ranked, used.map(({ match }) => match).join(' OR '), candidatesMax).map(
      ({ id }) => id,
    );
  }

  #delete(source: string): void {
    for (const { id } of this.#all<Row>('DELETE FROM passages WHERE source = ? RETURNING id', source)) {
      this.#run('DELETE FROM words WHERE rowid = ?', id);
      this.#vectors?.delete(`${id}`);
      this.#size -= 1;
    }
    this.#run('DELETE FROM files WHERE source = ?', source);
  }

  #inTransaction(write: () => void): void {
    const size = this.#size;
    this.#db.exec('BEGIN');
    try {
      write();
      this.#db.exec('COMMIT');
    } catch (error) {
      if (this.#db.isTransaction) this.#db.exec('ROLLBACK');
      this.#size = size;
      throw error;
    }
  }

  #prepare(sql: string) {
    const statement = this.#statements.get(sql) ?? this.#db.prepare(sql);
    this.#statements.set(sql, statement);
    return statement;
  }

  #all<Result>(sql: string, ...values: readonly (string | number)[]): Result[] {
    return this.#prepare(sql).all(...values) as Result[];
  }

  #run(sql: string, ...values: readonly (string | number | Uint8Array | null)[]): number {
    return Number(this.#prepare(sql).run(...values).lastInsertRowid);
  }

  #count(sql: string, ...values: readonly string[]): number {
    return Number(Object.values(this.#prepare(sql).get(...values)!)[0]);
  }
}

const toVector = (bytes: Uint8Array) => new Int8Array(bytes.buffer, bytes.byteOffset, bytes.length);

function toExcerpt({ file, page, heading, line, text }: Row): Excerpt {
  return { file, ...(page && { page }), ...(heading && { heading }), ...(line && { line }), text };
}

function toIndexed(row: Row): IndexedPassage {
  return {
    id: row.id,
    text: withContext(row),
    vector: row.vector === null ? undefined : toVector(row.vector),
  };
}

/** A paragraph often does not name its subject, but its heading or its file does. */
function withContext({ file, heading, text }: Row | Excerpt): string {
  return `${heading ?? basename(file, extname(file)).replaceAll(/[-_]+/g, ' ')}\n${text}`;
}
