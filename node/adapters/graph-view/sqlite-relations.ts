/** The relations of the graph, indexed from both ends. */
import { hash } from 'node:crypto';
import type { SQLInputValue } from 'node:sqlite';
import type { Relation, RelationSelection, RelationTable } from '../../../crdt/graph/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { escapeKey, unescapeKey, type ViewDatabase } from './view-database.ts';

export const relationSchema = `
  CREATE TABLE relations (id TEXT, source INTEGER, target INTEGER, kind TEXT, isRetracted INTEGER, data TEXT);
  CREATE INDEX relationsById ON relations (id);
  CREATE INDEX relationsBySource ON relations (source, kind);
  CREATE INDEX relationsByTarget ON relations (target, kind);
  CREATE INDEX relationsByKind ON relations (kind);
  CREATE TABLE kinds (kind TEXT PRIMARY KEY, count INTEGER) WITHOUT ROWID;`;

/** Up to this many relations of a kind are sorted. More are found sooner by a scan in the order of the ids. */
const sortedMax = 2_000;
const ends = {
  from: 'INDEXED BY relationsBySource WHERE source = ?',
  to: 'INDEXED BY relationsByTarget WHERE target = ?',
};

/** Six bytes in place of about a hundred. Readers compare the ids themselves. */
const hashEnd = (entity: string) => Number.parseInt(hash('sha256', entity).slice(0, 12), 16) - 2 ** 47;

export class SqliteRelations implements RelationTable {
  readonly #database: ViewDatabase;

  constructor(database: ViewDatabase) {
    this.#database = database;
  }

  get(id: string): Relation | undefined {
    return this.#read('WHERE id = ?', escapeKey(id))[0];
  }

  add(id: string, { body: { kind, from, to }, mark, isRetracted }: Relation): void {
    const data = JSON.stringify([from, to, mark.epoch, mark.seq, mark.at, mark.members]);
    const sql = 'INSERT INTO relations VALUES (?, ?, ?, ?, ?, ?)';
    this.#database.run(sql, escapeKey(id), hashEnd(from), hashEnd(to), kind, Number(isRetracted), data);
    if (!isRetracted) this.#addToCount(kind, 1);
  }

  delete(id: string): void {
    const old = this.get(id);
    if (old?.isRetracted === false) this.#addToCount(old.body.kind, -1);
    this.#database.run('DELETE FROM relations WHERE id = ?', escapeKey(id));
  }

  #addToCount(kind: string, change: number): void {
    this.#database.run('REPLACE INTO kinds VALUES (?, ?)', kind, this.count(kind) + change);
  }

  at(
    end: 'from' | 'to',
    entity: string,
    { kinds, withRetracted, limit = -1 }: RelationSelection = {},
  ): Relation[] {
    const ofKinds = kinds === undefined ? '' : `AND +kind IN (${kinds.map(() => '?')})`;
    const clauses = `${ends[end]} ${ofKinds} ${withRetracted ? '' : 'AND isRetracted = 0'} LIMIT +?`;
    return this.#read(clauses, hashEnd(entity), ...(kinds ?? []), limit).filter(
      ({ body }) => body[end] === entity,
    );
  }

  list(kind: string | undefined, after: string, limit: number): Relation[] {
    const rest = 'isRetracted = 0 AND id > ? ORDER BY id LIMIT ?';
    if (kind === undefined) return this.#read(`WHERE ${rest}`, escapeKey(after), limit);

    const index = this.count(kind) > sortedMax ? 'relationsById' : 'relationsByKind';
    return this.#read(`INDEXED BY ${index} WHERE kind = ? AND ${rest}`, kind, escapeKey(after), limit);
  }

  count(kind: string | undefined): number {
    if (kind === undefined) return this.#database.value('SELECT sum(count) FROM kinds') ?? 0;
    return this.#database.value('SELECT count FROM kinds WHERE kind = ?', kind) ?? 0;
  }

  #read(clauses: string, ...values: readonly SQLInputValue[]): Relation[] {
    const sql = `SELECT id, kind, isRetracted, data FROM relations ${clauses}`;
    return this.#database
      .rows<[string, string, number, string]>(sql, ...values)
      .map(([id, kind, isRetracted, data]) => {
        const [from, to, epoch, seq, at, members] = JSON.parse(data);
        const slash = id.indexOf('/');
        return {
          author: id.slice(0, slash) as Did,
          key: unescapeKey(id.slice(slash + 1)),
          body: { kind, from, to },
          mark: { epoch, seq, at, members },
          isRetracted: isRetracted === 1,
        };
      });
  }
}
