/** The embeddings of an index. Passages that differ only in their numbers or their document share one vector. */
import { hash } from 'node:crypto';
import { FlatVectorIndex } from '../../../../discovery/internal.ts';
import type { Excerpt } from '../../client/index.ts';
import type { Database } from './database.ts';

/** A row with a `priority` waits to be embedded. Any `bytes` in such a row are provisional. */
const schema = `
  CREATE TABLE IF NOT EXISTS settings (name TEXT PRIMARY KEY, value TEXT);
  CREATE TABLE IF NOT EXISTS vectors (id INTEGER PRIMARY KEY AUTOINCREMENT, key BLOB UNIQUE, priority REAL, bytes BLOB);
  CREATE INDEX IF NOT EXISTS waiting ON vectors (priority) WHERE priority NOT NULL;`;
/** More than any time in milliseconds, so that the start of every section comes before all other passages. */
const sectionPriority = 1e14;
/** A shorter text without a heading means little without the title of its document. */
const selfContainedChars = 200;
/** The nearest parent headings. Outer ones are the same in most of a document. */
const embeddedParentsMax = 2;

export interface VectorNeed {
  readonly isSectionStart: boolean;
  readonly modifiedAtMs: number | undefined;
  readonly provisional: Uint8Array | null | undefined;
}

export class PassageVectors {
  readonly #db: Database;
  #space: string | undefined;
  #loaded: FlatVectorIndex<number> | undefined;

  constructor(db: Database) {
    this.#db = db;
    db.exec(schema);
    [this.#space] = db.column<string>("SELECT value FROM settings WHERE name = 'space'");
  }

  get space(): string | undefined {
    return this.#space;
  }

  /** Chooses the embedding model. Vectors of another model are discarded. */
  setSpace(space: string): void {
    if (space === this.space) return;
    this.#loaded = undefined;
    this.#db.inTransaction(() => {
      this.#db.run('UPDATE vectors SET bytes = NULL, priority = coalesce(priority, 0)');
      this.#db.run("REPLACE INTO settings VALUES ('space', ?)", space);
    });
    this.#space = space;
  }

  /** Loads the vectors into memory, which `findNear` needs. */
  load(dimensions: number): void {
    this.#loaded = new FlatVectorIndex(Math.ceil(dimensions / 4) * 4);
    const sql = 'SELECT id, bytes FROM vectors WHERE bytes NOT NULL';
    for (const { id, bytes } of this.#db.iterate<{ id: number; bytes: Uint8Array }>(sql)) {
      this.#keep(id, bytes);
    }
  }

  /** `usable` includes provisional vectors, which also count as `waiting`. */
  count(): { readonly total: number; readonly usable: number; readonly waiting: number } {
    return {
      total: this.#db.count('SELECT count(*) FROM vectors'),
      usable: this.#loaded?.size ?? 0,
      waiting: this.#db.count('SELECT count(*) FROM vectors WHERE priority NOT NULL'),
    };
  }

  /** Returns the id of the vector for `key`. A new one waits to be embedded. */
  add(key: Uint8Array, { isSectionStart, modifiedAtMs = 0, provisional = null }: VectorNeed): number {
    const priority = modifiedAtMs + (isSectionStart ? sectionPriority : 0);
    // In SQLite, max() is NULL if an argument is.
    const [row] = this.#db.all<{ id: number; bytes: Uint8Array | null }>(
      `INSERT INTO vectors VALUES (NULL, ?, ?, ?)
       ON CONFLICT DO UPDATE SET priority = max(priority, excluded.priority) RETURNING id, bytes`,
      key,
      priority,
      provisional,
    );
    if (provisional !== null && row!.bytes !== null) this.#keep(row!.id, row!.bytes);
    return row!.id;
  }

  /** One passage for each of the vectors that are needed most. */
  listWaiting(limit: number): readonly number[] {
    return this.#db.column(
      `SELECT (SELECT id FROM passages WHERE vector = vectors.id LIMIT 1) AS passage FROM vectors
       WHERE priority NOT NULL AND passage NOT NULL ORDER BY priority DESC LIMIT ?`,
      limit,
    );
  }

  set(vectors: readonly (readonly [id: number, vector: Int8Array])[]): void {
    const update = 'UPDATE vectors SET bytes = ?, priority = NULL WHERE id = ? RETURNING id';
    this.#db.inTransaction(() => {
      // The file may have been deleted while its passages were embedded.
      for (const [id, vector] of vectors) {
        if (this.#db.all(update, vector, id).length > 0) this.#keep(id, vector);
      }
    });
  }

  get(id: number | null): Int8Array | undefined {
    return this.#loaded?.vectorOf(`${id}`);
  }

  /** The ids of the nearest vectors, the nearest first. */
  findNear(query: Int8Array, limit: number, among?: ReadonlySet<number>): readonly number[] {
    const weigh = (id: number) => Number(among?.has(id) ?? true);
    return this.#loaded?.search(query, { limit, weigh }).map(({ payload }) => payload) ?? [];
  }

  /** Deletes the vectors that no passage uses. */
  prune(): void {
    const sql =
      'DELETE FROM vectors WHERE NOT EXISTS (SELECT 1 FROM passages WHERE vector = vectors.id) RETURNING id';
    for (const id of this.#db.column<number>(sql)) this.#loaded?.delete(`${id}`);
  }

  #keep(id: number, bytes: Uint8Array | Int8Array): void {
    this.#loaded?.set(`${id}`, new Int8Array(bytes.buffer, bytes.byteOffset, bytes.length), id);
  }
}

/**
 * A paragraph often does not name its subject, but its title and headings do. Columns of numbers are left out: they
 * cost most of a table's tokens, mean nothing to the model, and are found by the full-text index.
 */
export function toEmbeddedText({ title = '', parentHeadings = [], heading = '', text }: Excerpt): string {
  // Above headings, the dates in a title cost many tokens in every passage, and other documents share the vector.
  const name = heading === '' ? title : title.replaceAll(/(?<![\p{L}\d]-?)[\d/.-]{4,}(?!\p{L})/gu, ' ');
  const parents = parentHeadings.filter((heading) => heading !== title).slice(-embeddedParentsMax);
  const context = new Set(
    [heading === title ? '' : name.replaceAll(/[-_\s]+/g, ' ').trim(), ...parents, heading].filter(Boolean),
  );
  const body = text
    .replace(/^#* ?(.*)\n+/, (line, first: string) => (first === heading ? '' : line))
    .replaceAll(/\P{L}{12,}/gu, (run) => (/[|\t]/.test(run) || run.length > 24 ? '; ' : run));
  return `${[...context].join(' > ')}\n${body}`;
}

/** Equal for passages that can share a vector. */
export function vectorKeyOf(excerpt: Excerpt): Uint8Array {
  const { heading, parentHeadings = [], title, text } = excerpt;
  const needsTitle = heading === undefined && text.length < selfContainedChars;
  const words = [needsTitle ? title : '', ...parentHeadings, heading, text]
    .join('\n')
    .match(/[\p{L}\p{M}]+/gu);
  return hash('sha256', words?.join(' ').toLowerCase() ?? '', 'buffer').subarray(0, 16);
}
