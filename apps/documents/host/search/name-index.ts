/** An owner's link graph: which documents mention which names. */
import { type Excerpt, type LinkGraph, linkedFilesMax } from '../../client/index.ts';
import type { Database } from './database.ts';
import { findNames } from './find-names.ts';

const schema = `
  CREATE TABLE IF NOT EXISTS names (key TEXT, document INT, name TEXT, mentions INT, PRIMARY KEY (key, document)) WITHOUT ROWID;
  CREATE INDEX IF NOT EXISTS names_by_document ON names (document);`;

export class NameIndex {
  readonly #db: Database;

  constructor(db: Database) {
    this.#db = db;
    db.exec(schema);
  }

  add(document: number, excerpts: readonly Excerpt[]): void {
    const names = excerpts.flatMap(({ text }) => findNames(text));
    for (const [key, all] of Map.groupBy(names, (name) => name.toLowerCase())) {
      this.#db.run('INSERT INTO names VALUES (?, ?, ?, ?)', key, document, all[0]!, all.length);
    }
  }

  remove(document: number): void {
    this.#db.run('DELETE FROM names WHERE document = ?', document);
  }

  /** The names that contain `text` and then their neighbours, or without a text the names that link the most files. */
  graph(text: string, limit: number): LinkGraph {
    const db = this.#db;
    const wanted = text.trim().toLowerCase();
    // A single capitalised word is often just the start of a sentence or of a table cell.
    const weight = "count(*) * iif(key GLOB '*[ 0-9]*', 3, 1)";
    const matching = db.column<string>(
      `SELECT key FROM names WHERE instr(key, ?1) GROUP BY key ORDER BY key = ?1 DESC, ${weight} DESC, sum(mentions) DESC LIMIT ?2`,
      wanted,
      limit,
    );
    const neighbours = db.column<string>(
      `SELECT key FROM names WHERE NOT instr(key, ?1)
         AND document IN (SELECT document FROM names WHERE key IN (SELECT value FROM json_each(?2)))
       GROUP BY key ORDER BY ${weight} DESC, sum(mentions) DESC LIMIT ?3`,
      wanted,
      JSON.stringify(matching),
      limit - matching.length,
    );
    return [...matching, ...neighbours].map((key) => {
      const rows = db.all<{ name: string; file: string; mentions: number }>(
        `SELECT name, file, sum(mentions) AS mentions FROM names JOIN documents ON id = document WHERE key = ?
         GROUP BY file ORDER BY 3 DESC, file`,
        key,
      );
      const files = rows.slice(0, linkedFilesMax).map(({ file, mentions }) => ({ file, mentions }));
      return { name: rows[0]!.name, fileCount: rows.length, files };
    });
  }
}
