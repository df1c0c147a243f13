/** The passages of one owner in SQLite, with a full-text index (FTS5), their embeddings and the names that they mention. */

import { hash } from 'node:crypto';
import { basename, extname } from 'node:path';
import { toIndexText } from '../../../discovery/internal.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { countOf } from '../../../protocol/formatting/count-of.ts';
import {
  type Excerpt,
  type Extracted,
  noticesMax,
  openingCharsMax,
  type UnreadFile,
} from '../client/index.ts';
import { isErasing } from './erase-text.ts';
import type { HiddenNotice } from './extract/extracted.ts';
import { Database } from './search/database.ts';
import { findFurniture } from './search/find-furniture.ts';
import { NameIndex } from './search/name-index.ts';
import { PassageVectors, toEmbeddedText, vectorKeyOf } from './search/passage-vectors.ts';
import { tokenizer, toPhrase } from './search/words.ts';

/** A document is a run of passages with the same file, title and date. Its passages have consecutive ids. */
const schema = `
  PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;
  CREATE TABLE IF NOT EXISTS files (source TEXT PRIMARY KEY, stamp TEXT, digest TEXT, unread TEXT, bytes INT);
  CREATE TABLE IF NOT EXISTS documents (
    id INTEGER PRIMARY KEY AUTOINCREMENT, source TEXT, file TEXT, title TEXT, date TEXT, notices TEXT,
    firstId INT, lastId INT);
  CREATE INDEX IF NOT EXISTS documents_by_source ON documents (source);
  CREATE INDEX IF NOT EXISTS documents_by_file ON documents (file);
  CREATE TABLE IF NOT EXISTS passages (
    id INTEGER PRIMARY KEY AUTOINCREMENT, document INT, vector INT, sectionVector INT, wording INT,
    page INT, heading TEXT, parents TEXT, line INT, isRecognised INT, text TEXT);
  CREATE INDEX IF NOT EXISTS passages_by_document ON passages (document, vector);
  CREATE INDEX IF NOT EXISTS passages_by_vector ON passages (vector, document);
  CREATE VIRTUAL TABLE IF NOT EXISTS words USING fts5(text, content = '', contentless_delete = 1, ${tokenizer});
  CREATE VIRTUAL TABLE IF NOT EXISTS covers USING fts5(file, title, cover, content = '', contentless_delete = 1, ${tokenizer});`;
const selectRows =
  'SELECT passages.*, file, title, date, notices FROM passages JOIN documents ON documents.id = document';
/** The start of a long document says what it is, such as whose report for which period. */
const coverChars = { min: 60, max: 1_200 };
/** A document with fewer passages is identified by its name alone. */
export const longDocumentMin = 16;

interface Row {
  readonly id: number;
  readonly document: number;
  readonly vector: number | null;
  readonly sectionVector: number | null;
  readonly file: string;
  readonly title: string;
  readonly date: string | null;
  readonly notices: string;
  readonly page: number | null;
  readonly heading: string | null;
  readonly parents: string | null;
  readonly line: number | null;
  readonly isRecognised: number;
  readonly text: string;
}

export interface StoredPassage extends Pick<Row, 'id' | 'document' | 'vector' | 'sectionVector'> {
  readonly excerpt: Excerpt & { readonly notices?: readonly string[] };
}

export interface IndexedFile {
  readonly file: string;
  readonly title: string;
  readonly date?: string | undefined;
  /** The size of the file, or of the archive that holds it. */
  readonly bytes: number;
  readonly passageCount: number;
}

export interface FileFacts {
  readonly bytes?: number;
  /** Recent files are embedded first. It also gives the date of a document that states none. */
  readonly modifiedAtMs?: number;
  /** For each excerpt, a vector to use until its own is computed. */
  readonly provisional?: readonly (Uint8Array | null)[];
}

/** A date such as `2024-01-31`, with no digit next to it. */
const dayInName = /(?<!\d)\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])(?!\d)/;

/** SQLITE_IOERR_SHMSIZE: on a full disk, the index of the write-ahead log does not fit. */
const noRoomForLogIndex = 4_874;

function openDatabase(file: string): Database {
  try {
    return new Database(file, schema);
  } catch (error) {
    if (fieldsOf(error).errcode !== noRoomForLogIndex) throw error;
    // SQLite then keeps that index in memory.
    return new Database(file, `PRAGMA locking_mode = EXCLUSIVE; ${schema}`);
  }
}

export class PassageIndex {
  readonly db: Database;
  readonly vectors: PassageVectors;
  readonly names: NameIndex;
  #size: number | undefined;

  /** `file` may be `:memory:`. */
  constructor(file: string) {
    this.db = openDatabase(file);
    try {
      if (isErasing(this.db)) this.db.exec('PRAGMA secure_delete = ON');
      this.vectors = new PassageVectors(this.db);
      this.names = new NameIndex(this.db);
      // A folder of logs never reads the pages of its new tables again.
      this.db.exec('PRAGMA shrink_memory');
    } catch (error) {
      this.db.close();
      throw error;
    }
  }

  /** The number of passages, including copies and page furniture. */
  get size(): number {
    this.#size ??= this.db.count('SELECT total(lastId - firstId + 1) FROM documents');
    return this.#size;
  }

  /** The stamp of every indexed file. */
  stamps(): ReadonlyMap<string, string> {
    const rows = this.db.all<{ source: string; stamp: string }>('SELECT source, stamp FROM files');
    return new Map(rows.map(({ source, stamp }) => [source, stamp]));
  }

  /** The files that have passages, by name. Each entry of an archive counts as a file. */
  list(): readonly IndexedFile[] {
    const rows = this.db.all<IndexedFile>(
      `SELECT file, title, max(date) AS date, bytes, sum(lastId - firstId + 1) AS passageCount
       FROM documents JOIN files USING (source) GROUP BY file ORDER BY file`,
    );
    return rows.map((row) => ({ ...row, date: row.date ?? undefined }));
  }

  files(): readonly string[] {
    return this.list().map(({ file }) => file);
  }

  /** All passages of a file in the order of the document, including copies and page furniture. */
  read(file: string): readonly StoredPassage['excerpt'][] {
    return this.db
      .all<Row>(`${selectRows} WHERE file = ? ORDER BY passages.id`, file)
      .map((row) => toStored(row).excerpt);
  }

  /** The first lines of a file, without Markdown's signs for headings. */
  readOpening(file: string): string {
    const sql = `SELECT substr(text, 1, ${openingCharsMax}) FROM passages WHERE id BETWEEN (SELECT min(firstId) FROM documents WHERE file = ?1)
      AND (SELECT min(min(firstId + 1, lastId)) FROM documents WHERE file = ?1) ORDER BY id`;
    const [first = '', second = ''] = this.db.column<string>(sql, file);
    const text = (first.length < coverChars.min ? `${first}\n${second}` : first)
      .replaceAll(/^#+ /gm, '')
      .replaceAll(/\n+/g, '\n')
      .trim();
    return text.length < openingCharsMax - 40
      ? text
      : text
          .slice(0, openingCharsMax - 40)
          .replace(/\s\S{0,30}$/, '')
          .toWellFormed();
  }

  /** The passages with these ids, in the same order. */
  get(ids: readonly number[]): readonly StoredPassage[] {
    const sql = `${selectRows} JOIN json_each(?) AS wanted ON wanted.value = passages.id ORDER BY wanted.key`;
    return this.db.all<Row>(sql, JSON.stringify(ids)).map(toStored);
  }

  /** Up to `limit` passages that have the words of `phrase` in a row. */
  findPhrase(phrase: string, limit: number): readonly StoredPassage['excerpt'][] {
    const ids = this.db.column<number>(
      'SELECT rowid FROM words WHERE words MATCH ? LIMIT ?',
      toPhrase(phrase),
      limit,
    );
    return ids.length === 0 ? [] : this.get(ids).map(({ excerpt }) => excerpt);
  }

  /** Changes when the file does, or the archive that holds it. */
  versionOf(file: string): string | undefined {
    const sql =
      'SELECT stamp, unread, digest FROM documents JOIN files USING (source) WHERE file = ? LIMIT 1';
    const [row] = this.db.all<Record<'stamp' | 'unread' | 'digest', string>>(sql, file);
    // Notes that were made under other rules of masking must lapse.
    const masking = row?.unread.includes('"hasCredentials"') ? row.digest : '';
    return row && hash('sha256', row.stamp + masking).slice(0, 12);
  }

  /** A digest of all indexed text. */
  version(): string {
    return hash('sha256', JSON.stringify(this.db.all('SELECT digest FROM files ORDER BY source'))).slice(
      0,
      12,
    );
  }

  unread(): readonly UnreadFile[] {
    const rows = this.db.all<{ unread: string }>(
      "SELECT unread FROM files WHERE unread != '[]' ORDER BY source",
    );
    return rows.flatMap(({ unread }) => JSON.parse(unread));
  }

  /** Replaces a file's passages. A text that the index knows keeps its vector. */
  put(source: string, stamp: string, { excerpts, unread }: Extracted, facts: FileFacts = {}): void {
    this.db.inTransaction(() => {
      const provisional = facts.provisional ?? this.#findProvisional(source, excerpts);
      this.#delete(source);
      const digest = hash('sha256', JSON.stringify(excerpts));
      const insert = 'INSERT INTO files VALUES (?, ?, ?, ?, ?)';
      this.db.run(insert, source, stamp, digest, JSON.stringify(unread), facts.bytes ?? 0);
      const notices = Map.groupBy(unread.flatMap(toReaderNotice), ({ file }) => file);
      for (let from = 0, to = 0; from < excerpts.length; from = to) {
        const { file, title, date } = excerpts[from]!;
        const isSame = (excerpt?: Excerpt) =>
          excerpt?.file === file && excerpt.title === title && excerpt.date === date;
        while (isSame(excerpts[to])) to++;
        const reasons = (notices.get(file) ?? []).map(({ reason }) => reason.slice(0, 1_000));
        this.#addDocument(source, excerpts.slice(from, to), reasons.slice(0, noticesMax), {
          ...facts,
          provisional: provisional.slice(from, to),
        });
      }
    });
  }

  /** The file's vectors stay until `vectors.prune()`, so that a moved file need not be embedded again. */
  remove(source: string): void {
    this.db.inTransaction(() => this.#delete(source));
  }

  /** The texts to embed next, each with the id of its vector. */
  unembedded(limit: number): readonly { readonly id: number; readonly text: string }[] {
    return this.get(this.vectors.listWaiting(limit)).map(({ vector, excerpt }) => ({
      id: vector!,
      text: toEmbeddedText(excerpt),
    }));
  }

  /** Up to `limit` distinct passages from all over the index. The same index gives the same sample. */
  sample(limit: number): readonly { readonly text: string; readonly vector: Int8Array | undefined }[] {
    const ids = this.db.column<number>(
      'SELECT min(id) FROM passages WHERE vector NOT NULL GROUP BY vector ORDER BY vector * 2654435761 % 4294967296 LIMIT ?',
      limit,
    );
    return this.get(ids.toSorted((a, b) => a - b)).map(({ vector, excerpt }) => ({
      // A title is often the name of a file, which a summary must not reveal without need.
      text: toEmbeddedText({ ...excerpt, title: excerpt.heading === undefined ? excerpt.title : undefined }),
      vector: this.vectors.get(vector),
    }));
  }

  close(): void {
    this.db.close();
  }

  #addDocument(
    source: string,
    excerpts: readonly Excerpt[],
    notices: readonly string[],
    facts: FileFacts,
  ): void {
    const { db } = this;
    const { modifiedAtMs, provisional } = facts;
    const first = excerpts[0]!;
    const { file } = first;
    const title = (first.title ?? basename(file, extname(file))).slice(0, 1_000);
    const named = dayInName.exec(basename(file))?.[0];
    const statedDate = first.date ?? named;
    const date = statedDate ?? (modifiedAtMs === undefined ? null : toDay(modifiedAtMs));
    const insert = 'INSERT INTO documents VALUES (NULL, ?, ?, ?, ?, ?, 0, 0)';
    const document = db.run(insert, source, file, title, date, JSON.stringify(notices));
    const furniture = findFurniture(excerpts);
    const sectionVectors = new Map<string, number>();
    const ids = excerpts.map((excerpt, at) => {
      const { page = null, heading = null, parentHeadings = [], line = null, text } = excerpt;
      const section = sectionOf(excerpt);
      const need = {
        isSectionStart: !sectionVectors.has(section),
        modifiedAtMs,
        provisional: provisional?.[at],
      };
      const vector = furniture.has(excerpt)
        ? null
        : this.vectors.add(vectorKeyOf({ ...excerpt, title }), need);
      if (vector !== null && need.isSectionStart) sectionVectors.set(section, vector);
      const parents = parentHeadings.length === 0 ? null : JSON.stringify(parentHeadings.slice(-8));
      const wording = hash('sha256', `${parents} ${heading} ${text}`, 'buffer').readUIntBE(0, 6);
      const id = db.run(
        'INSERT INTO passages VALUES (NULL, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)',
        ...[document, vector, sectionVectors.get(section) ?? null, wording],
        ...[page, heading, parents, line, Number(excerpt.isRecognised ?? false), text],
      );
      const indexed = toIndexText([file, first.title, ...parentHeadings, heading, text].join('\n'));
      if (vector !== null) db.run('INSERT INTO words (rowid, text) VALUES (?, ?)', id, indexed);
      return id;
    });
    db.run('UPDATE documents SET firstId = ?, lastId = ? WHERE id = ?', ids[0]!, ids.at(-1)!, document);
    const cover = excerpts.length < longDocumentMin ? '' : readCover(excerpts);
    db.run(
      'INSERT INTO covers (rowid, file, title, cover) VALUES (?, ?, ?, ?)',
      document,
      toIndexText(`${file}\n${splitJoined(file)}`),
      toIndexText(title),
      toIndexText(`${first.date?.slice(0, 4) ?? ''}\n${cover}`),
    );
    this.names.add(
      document,
      excerpts.filter((excerpt) => !furniture.has(excerpt)),
    );
  }

  /** While a file is embedded again, each passage borrows the vector of its earlier text, or else of its section. */
  #findProvisional(source: string, excerpts: readonly Excerpt[]): readonly (Uint8Array | null)[] {
    const before = this.db.all<Row & { bytes: Uint8Array }>(
      `SELECT file, page, heading, line, text, bytes FROM documents JOIN passages ON document = documents.id
       JOIN vectors ON vectors.id = vector WHERE source = ? AND bytes NOT NULL ORDER BY passages.id DESC`,
      source,
    );
    const byText = new Map(before.map(({ text, bytes }) => [text, bytes]));
    const placeOf = ({ file, page, heading, line }: Row | Excerpt) => `${page ?? heading ?? line} ${file}`;
    const byPlace = new Map(before.map((row) => [placeOf(row), row.bytes]));
    return excerpts.map((excerpt) => byText.get(excerpt.text) ?? byPlace.get(placeOf(excerpt)) ?? null);
  }

  #delete(source: string): void {
    const { db } = this;
    for (const document of db.column<number>('DELETE FROM documents WHERE source = ? RETURNING id', source)) {
      db.run('DELETE FROM words WHERE rowid IN (SELECT id FROM passages WHERE document = ?)', document);
      db.run('DELETE FROM passages WHERE document = ?', document);
      db.run('DELETE FROM covers WHERE rowid = ?', document);
      this.names.remove(document);
    }
    db.run('DELETE FROM files WHERE source = ?', source);
    this.#size = undefined;
  }
}

const sectionOf = ({ page, parentHeadings, heading }: Excerpt) =>
  JSON.stringify(page ?? [parentHeadings, heading]);

/** File names often join their words, as in `AnnualReport2023Q2`. */
const splitJoined = (name: string) =>
  name.replaceAll(/(?<=\p{Ll})(?=\p{Lu})|(?<=\p{L})(?=\d{4})|(?<=\d{4})(?=\p{L})/gu, ' ');

/** The first page, or more if it is nearly empty. */
function readCover(excerpts: readonly Excerpt[]): string {
  let cover = '';
  for (const { page, text } of excerpts) {
    if (cover.length >= (page === excerpts[0]!.page ? coverChars.max : coverChars.min)) break;
    cover += `${text}\n`;
  }
  return cover.slice(0, coverChars.max);
}

/** In the owner's time zone. */
function toDay(ms: number): string {
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
}

/** Only the owner learns that a file has hidden content, except for the number of a sheet's hidden rows. */
function toReaderNotice(notice: UnreadFile | HiddenNotice): readonly UnreadFile[] {
  if (!('isHidden' in notice)) return [notice];
  const { file, rowCount = 0 } = notice;
  const reason = `was read without ${countOf(rowCount, 'row')} that a filter or the author hides, so its totals and counts may be incomplete`;
  return rowCount === 0 ? [] : [{ file, reason }];
}

function toStored({ id, document, vector, sectionVector, ...row }: Row): StoredPassage {
  const { file, page, heading, line, parents, title, date, text } = row;
  const excerpt = {
    file,
    ...(page && { page }),
    ...(heading && { heading }),
    ...(line && { line }),
    ...(parents && { parentHeadings: JSON.parse(parents) as string[] }),
    title,
    ...(date && { date }),
    ...(row.isRecognised === 1 && { isRecognised: true }),
    ...(row.notices !== '[]' && { notices: JSON.parse(row.notices) as string[] }),
    text,
  };
  return { id, document, vector, sectionVector, excerpt };
}
