/** The entities of the graph. The row of an erasable claim has only its stub, and digests of the fields that queries name. */

import type { SQLInputValue } from 'node:sqlite';
import {
  createdAt,
  type EntityNode,
  type EntitySelection,
  type EntityStatus,
  type EntityTable,
  entryOfEntity,
  polarSubjectOf,
  valueTextOf,
} from '../../../crdt/graph/index.ts';
import { readSeal, stubOf } from '../../../crdt/texts/index.ts';
import type { OpenBody } from '../../runtime/graph/index.ts';
import { findNarrowIndex, toCondition } from './plan-selection.ts';
import { digestOf, escapeKey, unescapeKey, type ViewDatabase } from './view-database.ts';

/** `n` is the number of the entity's text in the search index. */
export const entitySchema = `
  CREATE TABLE entities (n INTEGER PRIMARY KEY, id TEXT, type TEXT, status TEXT, at INTEGER, writtenAt INTEGER,
    isRetracted INTEGER, author TEXT, subject TEXT, predicate TEXT, value TEXT, thread TEXT, polarSubject TEXT, tags TEXT, data TEXT);
  CREATE INDEX idIndex ON entities (id);
  CREATE INDEX typeIndex ON entities (type, status);
  CREATE INDEX timeIndex ON entities (at);
  CREATE INDEX authorIndex ON entities (author);
  CREATE INDEX subjectIndex ON entities (subject, predicate, status) WHERE subject IS NOT NULL;
  CREATE INDEX predicateIndex ON entities (predicate) WHERE predicate IS NOT NULL;
  CREATE INDEX unretractedIndex ON entities (subject, predicate) WHERE predicate IS NOT NULL AND isRetracted = 0;
  CREATE INDEX valueIndex ON entities (subject, predicate, value) WHERE value IS NOT NULL;
  CREATE INDEX latestIndex ON entities (subject, predicate, writtenAt) WHERE value IS NOT NULL;
  CREATE INDEX threadIndex ON entities (thread) WHERE thread IS NOT NULL;
  CREATE INDEX polarSubjectIndex ON entities (polarSubject) WHERE polarSubject IS NOT NULL;
  CREATE INDEX tagsIndex ON entities (tags) WHERE tags IS NOT NULL;
  CREATE TABLE severalValues (subject TEXT, predicate TEXT, PRIMARY KEY (subject, predicate)) WITHOUT ROWID;`;

/** The cache of entities is emptied at this size, in bytes of their rows and texts. */
const cachedBytesMax = 2 * 1024 * 1024;
/** Up to this many matches are sorted. More are found sooner by a scan in the order of the ids. */
const sortedMax = 2_000;
const pageRows = 1_000;
const ofGroup = 'subject = ?1 AND predicate = ?2';

type Group = [subject: string | null, predicate: string | null];

const digestOrNull = (text: string | undefined) => (text === undefined ? null : digestOf(text));

export class SqliteEntities implements EntityTable {
  size: number;
  lastNumber: number;
  /** The numbers of new and of deleted entities, until the search index has handled them. */
  readonly added = new Map<string, number>();
  readonly removed = new Map<string, number>();
  readonly #database: ViewDatabase;
  readonly #openBody: OpenBody;
  readonly #cached = new Map<string, EntityNode>();
  #cachedBytes = 0;

  constructor(database: ViewDatabase, openBody: OpenBody) {
    this.#database = database;
    this.#openBody = openBody;
    this.size = database.readNote('size') ?? 0;
    this.lastNumber = database.readNote('lastNumber') ?? 0;

    database.beforeCommit(() => {
      database.writeNote('size', this.size);
      database.writeNote('lastNumber', this.lastNumber);
    });
  }

  get(id: string): EntityNode | undefined {
    const cached = this.#cached.get(id);
    if (cached !== undefined) return cached;

    const [row] = this.#database.rows<[EntityStatus, string]>(
      'SELECT status, data FROM entities WHERE id = ?',
      escapeKey(id),
    );
    if (row === undefined) return undefined;

    const [status, data] = row;
    const { body: stored, mark, isSealed, retraction, cutOff } = JSON.parse(data);
    const seal: string | undefined = isSealed ? stored.sealed : undefined;
    const body = seal === undefined ? stored : this.#openBody(stored, seal);
    const { author, key } = entryOfEntity(id);
    const node = { author, key, body, mark, seal, status, retraction, cutOff };
    return body === undefined ? { ...node, body: stored, isTextLost: true } : this.#cache(id, node, data);
  }

  #cache(id: string, node: EntityNode, data: string): EntityNode {
    if (this.#cachedBytes > cachedBytesMax) {
      this.#cached.clear();
      this.#cachedBytes = 0;
    }

    this.#cached.set(id, node);
    this.#cachedBytes += id.length + data.length + (readSeal(node.seal)?.bytes ?? 0);
    return node;
  }

  has(id: string): boolean {
    return this.numberOf(id) !== undefined;
  }

  numberOf(id: string): number | undefined {
    return this.#database.value('SELECT n FROM entities WHERE id = ?', escapeKey(id));
  }

  *keys(): Generator<string> {
    for (
      let page = this.select({}, pageRows);
      page.length > 0;
      page = this.select({ after: page.at(-1) }, pageRows)
    ) {
      yield* page;
    }
  }

  values(): Iterable<EntityNode> {
    return this.keys().map((id) => this.get(id)!);
  }

  set(id: string, node: EntityNode): void {
    this.delete(id);
    const number = this.removed.get(id) ?? this.nextNumber();
    if (!this.removed.delete(id)) this.added.set(id, number);

    const { author, body, mark, seal, status, retraction, cutOff } = node;
    const content = seal === undefined ? { body } : { body: stubOf(body, seal), isSealed: true };
    const data = JSON.stringify({ ...content, mark, retraction, cutOff });
    const group: Group = [digestOrNull(body.subject), digestOrNull(body.predicate)];

    this.#database.run(
      'REPLACE INTO entities VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)',
      number,
      escapeKey(id),
      body.type,
      status,
      createdAt(body, mark),
      mark.at,
      Number(retraction !== undefined),
      digestOf(author),
      ...group,
      ...[valueTextOf(node), body.thread, polarSubjectOf(node)].map(digestOrNull),
      body.tags?.map(digestOf).join(' ') ?? null,
      data,
    );
    this.size += 1;
    this.#cache(id, node, data);
    this.#compareValues(group);
  }

  nextNumber(): number {
    this.lastNumber += 1;
    return this.lastNumber;
  }

  setStatus(id: string, status: EntityStatus): void {
    this.#database.run('UPDATE entities SET status = ? WHERE n = ?', status, this.numberOf(id)!);

    const cached = this.#cached.get(id);
    if (cached !== undefined) cached.status = status;
  }

  delete(id: string): void {
    const [row] = this.#database.rows<[number, ...Group]>(
      'SELECT n, subject, predicate FROM entities WHERE id = ?',
      escapeKey(id),
    );
    if (row === undefined) return;

    const [number, ...group] = row;
    this.#database.run('DELETE FROM entities WHERE n = ?', number);
    this.size -= 1;
    this.removed.set(id, number);
    this.#cached.delete(id);
    this.#compareValues(group);
  }

  #compareValues(group: Group): void {
    if (group.includes(null)) return;

    const values = `FROM entities INDEXED BY valueIndex WHERE ${ofGroup} AND value IS NOT NULL`;
    const areSeveral = this.#database.value(
      `SELECT (SELECT min(value) ${values}) < (SELECT max(value) ${values})`,
      ...group,
    );
    const sql = areSeveral
      ? 'REPLACE INTO severalValues VALUES (?, ?)'
      : `DELETE FROM severalValues WHERE ${ofGroup}`;
    this.#database.run(sql, ...group);
  }

  select(selection: EntitySelection, limit = Number.POSITIVE_INFINITY): string[] {
    const isLimited = Number.isFinite(limit);
    const index =
      findNarrowIndex(this.#database, selection, isLimited ? Math.max(sortedMax, limit) : this.size) ??
      'idIndex';
    const { sql, values } = toCondition(selection);
    return this.#ids(
      `INDEXED BY ${index} WHERE ${sql} ORDER BY id LIMIT +?`,
      ...values,
      isLimited ? limit : -1,
    );
  }

  selectNewest(limit: number): string[] {
    return this.#ids('INDEXED BY timeIndex ORDER BY at DESC LIMIT +?', limit);
  }

  selectOnePerTopic(selection: EntitySelection, limit: number): string[] {
    const { sql, values } = toCondition({ ...selection, isUnretracted: true });
    const hasTopic = 'subject IS NOT NULL AND predicate IS NOT NULL';
    const clauses = `INDEXED BY unretractedIndex WHERE ${hasTopic} AND ${sql} GROUP BY subject, predicate LIMIT +?`;
    return this.#ids(clauses, ...values, limit);
  }

  latestValues(subject: string, predicate: string, limit: number): string[] {
    const clauses = `INDEXED BY latestIndex WHERE ${ofGroup} AND value IS NOT NULL ORDER BY writtenAt DESC, id LIMIT +?3`;
    return this.#ids(clauses, digestOf(subject), digestOf(predicate), limit);
  }

  hasSeveralValues(subject: string, predicate: string): boolean {
    return (
      this.#database.value(
        `SELECT 1 FROM severalValues WHERE ${ofGroup}`,
        digestOf(subject),
        digestOf(predicate),
      ) === 1
    );
  }

  listSeveralValues(): readonly (readonly [string, string])[] {
    return this.#database.rows<Group>('SELECT * FROM severalValues').flatMap((group) => {
      const [id] = this.#ids(`WHERE ${ofGroup} LIMIT 1`, ...group);
      const { subject, predicate } = this.get(id!)!.body;
      return subject === undefined || predicate === undefined ? [] : [[subject, predicate] as const];
    });
  }

  #ids(clauses: string, ...values: readonly SQLInputValue[]): string[] {
    return this.#database
      .rows<[string]>(`SELECT id FROM entities ${clauses}`, ...values)
      .map(([id]) => unescapeKey(id));
  }
}
