/** The index of a space's log: each chain's head and hashes, and every write of every key. */
import type { SQLInputValue } from 'node:sqlite';
import { copyTimesKey, type Slot } from '../../../crdt/frames/index.ts';
import type { EditHistory, EntryPlace } from '../../../crdt/graph/index.ts';
import {
  type ChainState,
  type ChainStore,
  type EntryChange,
  isResident,
  type StoredChain,
} from '../../../crdt/replica/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { compareText } from '../../../protocol/bytes.ts';
import { escapeKey, unescapeKey, type ViewDatabase } from './view-database.ts';

/** An edit is current if it is the last write of its key in a chain that is not superseded. */
export const chainSchema = `
  CREATE TABLE chains (id INTEGER PRIMARY KEY, author INTEGER, state TEXT);
  CREATE TABLE hashes (chain INTEGER, seq INTEGER, hash BLOB, PRIMARY KEY (chain, seq)) WITHOUT ROWID;
  CREATE TABLE edits (author INTEGER, key TEXT, chain INTEGER, seq INTEGER, tail INTEGER, at INTEGER, members TEXT,
    isCurrent INTEGER, isResident INTEGER, rewrittenAt INTEGER, value);
  CREATE INDEX editsByKey ON edits (author, key, isCurrent, chain);
  CREATE INDEX editsByTail ON edits (chain, tail) WHERE isCurrent = 1;
  CREATE INDEX editsByTime ON edits (at);
  CREATE INDEX residentEdits ON edits (chain) WHERE isCurrent = 1 AND isResident = 1;
  CREATE INDEX rewrites ON edits (rewrittenAt) WHERE rewrittenAt IS NOT NULL;`;

const pageRows = 1_000;

type StoredValue = string | Uint8Array | null;
type EditRow = [
  chain: number,
  key: string,
  seq: number,
  tail: number,
  at: number,
  members: string,
  value: StoredValue,
];

interface Chain {
  /** 0 before the chain's first write. */
  id: number;
  readonly author: Did;
  readonly epoch: string;
  state: ChainState | undefined;
}

export class SqliteChains implements ChainStore, EditHistory {
  readonly distrust: () => void;
  readonly #database: ViewDatabase;
  readonly #chains = new Map<number, Chain>();
  /** An author's number is the id of its first chain. */
  readonly #authors = new Map<Did, number>();
  readonly #unsaved = new Set<Chain>();
  #lastId = 0;

  constructor(database: ViewDatabase, distrust: () => void) {
    this.#database = database;
    this.distrust = distrust;

    for (const [id, author, text] of database.rows<[number, number, string]>(
      'SELECT * FROM chains ORDER BY id',
    )) {
      const state = JSON.parse(text) as ChainState;
      this.#chains.set(id, { id, author: state.author, epoch: state.epoch, state });
      this.#authors.set(state.author, author);
      this.#lastId = id;
    }

    database.beforeCommit(() => {
      for (const { id, author, state } of this.#unsaved) {
        database.run(
          'REPLACE INTO chains VALUES (?, ?, ?)',
          id,
          this.#numberOf(author),
          JSON.stringify(state),
        );
      }
      this.#unsaved.clear();
    });
  }

  list(): readonly StoredChain[] {
    return [...this.#chains.values()].map((chain) => this.#open(chain));
  }

  create(author: Did, epoch: string): StoredChain {
    return this.#open({ id: 0, author, epoch, state: undefined });
  }

  #open(chain: Chain): StoredChain {
    const database = this.#database;
    return {
      state: chain.state,
      slot: (key) =>
        this.#read(
          'WHERE author = ? AND key = ? AND isCurrent = 1 AND chain = ?',
          this.#numberOf(chain.author),
          escapeKey(key),
          chain.id,
        )[0],
      slots: (fromTail, toTail) => this.#slots(chain, fromTail, toTail),
      put: (slot) => this.#put(chain, slot),
      hashAt: (seq) => database.value('SELECT hash FROM hashes WHERE chain = ? AND seq = ?', chain.id, seq),
      advance: (state, hash) => {
        this.#register(chain);
        database.run('REPLACE INTO hashes VALUES (?, ?, ?)', chain.id, state.seq, hash);
        chain.state = state;
        this.#unsaved.add(chain);
      },
      supersede: () => {
        if (chain.state === undefined) return;
        database.run('UPDATE edits SET isCurrent = 0 WHERE chain = ? AND isCurrent = 1', chain.id);
        chain.state = { ...chain.state, isSuperseded: true };
        this.#unsaved.add(chain);
      },
      delete: () => {
        this.#deleteEdits(chain);
        database.run('DELETE FROM hashes WHERE chain = ?', chain.id);
        database.run('DELETE FROM chains WHERE id = ?', chain.id);
        this.#chains.delete(chain.id);
        this.#unsaved.delete(chain);
      },
    };
  }

  #register(chain: Chain): void {
    if (chain.id !== 0) return;

    this.#lastId += 1;
    chain.id = this.#lastId;
    this.#chains.set(chain.id, chain);
    if (!this.#authors.has(chain.author)) this.#authors.set(chain.author, chain.id);
  }

  #numberOf(author: Did): number {
    return this.#authors.get(author) ?? 0;
  }

  *#slots({ id }: Chain, fromTail: number, toTail: number): Generator<Slot> {
    const where = `WHERE chain = ? AND isCurrent = 1 AND tail >= ? AND tail < ? ORDER BY tail LIMIT ${pageRows}`;
    for (let from = fromTail; ;) {
      const page = this.#read(where, id, from, toTail);
      yield* page;
      if (page.length < pageRows) return;
      from = page.at(-1)!.tail + 1;
    }
  }

  #put(chain: Chain, { key, tail, value, mark }: Slot): void {
    this.#register(chain);
    const place = [this.#numberOf(chain.author), escapeKey(key)];
    const stored = encodeValue(value);
    const earlier = this.#database.rows<[number, number, number, StoredValue]>(
      'SELECT rowid, chain, at, value FROM edits WHERE author = ? AND key = ? AND isCurrent = 1',
      ...place,
    );

    let rewrittenAt: number | null = null;
    for (const [row, id, at, old] of earlier) {
      if (id === chain.id) this.#database.run('UPDATE edits SET isCurrent = 0 WHERE rowid = ?', row);
      if (old !== stored && !isResident(key)) rewrittenAt = Math.max(rewrittenAt ?? 0, at, mark.at);
    }

    const position = [chain.id, mark.seq, tail, mark.at, mark.members];
    const isLoaded = Number(isResident(key) && value !== undefined);
    const sql = 'INSERT INTO edits VALUES (?, ?, ?, ?, ?, ?, ?, 1, ?, ?, ?)';
    this.#database.run(sql, ...place, ...position, isLoaded, rewrittenAt, stored);
  }

  #deleteEdits({ id, author }: Chain): void {
    this.#database.run('DELETE FROM edits WHERE author = ? AND chain = ?', this.#numberOf(author), id);
  }

  dropSuperseded(author: Did, epoch: string): void {
    const chain = this.#chains.values().find((chain) => chain.epoch === epoch && chain.author === author);
    if (chain?.state?.isSuperseded) this.#open(chain).delete();
  }

  slotsOf(author: Did, key: string): readonly Slot[] {
    return this.#read(
      'WHERE author = ? AND key = ? AND isCurrent = 1',
      this.#numberOf(author),
      escapeKey(key),
    );
  }

  residentSlots(): Iterable<Slot & { readonly author: Did }> {
    return this.#read('INDEXED BY residentEdits WHERE isCurrent = 1 AND isResident = 1');
  }

  versions({ author, key }: EntryPlace): readonly EntryChange[] {
    return this.#read('WHERE author = ? AND key = ?', this.#numberOf(author), escapeKey(key))
      .map(toChange)
      .sort(({ mark: a }, { mark: b }) => a.at - b.at || compareText(a.epoch, b.epoch) || a.seq - b.seq);
  }

  rewrittenAfter(atMs: number, limit: number): readonly EntryPlace[] {
    const sql = 'SELECT DISTINCT chain, key FROM edits INDEXED BY rewrites WHERE rewrittenAt > ? LIMIT ?';
    const rows = this.#database.rows<[number, string]>(sql, atMs, limit);
    return rows.map(([chain, key]) => ({ author: this.#chains.get(chain)!.author, key: unescapeKey(key) }));
  }

  latest(limit: number): ReturnType<EditHistory['latest']> {
    const shown = `WHERE key != '${copyTimesKey}'`;
    const changes = this.#read(`${shown} ORDER BY at DESC, rowid DESC LIMIT ?`, limit)
      .map(toChange)
      .reverse();
    return { changes, total: this.#database.value<number>(`SELECT count(*) FROM edits ${shown}`)! };
  }

  #read(clauses: string, ...values: readonly SQLInputValue[]): (Slot & { readonly author: Did })[] {
    const sql = `SELECT chain, key, seq, tail, at, members, value FROM edits ${clauses}`;
    return this.#database.rows<EditRow>(sql, ...values).map(([chain, key, seq, tail, at, members, value]) => {
      const { author, epoch } = this.#chains.get(chain)!;
      return {
        author,
        key: unescapeKey(key),
        tail,
        value: decodeValue(value),
        mark: { epoch, seq, at, members },
      };
    });
  }
}

function toChange({ author, key, value, mark }: EntryChange): EntryChange {
  return { author, key, value: value ?? undefined, mark };
}

/** SQLite may store an empty array as NULL, so the empty text stands for it. */
function encodeValue(value: Slot['value']): StoredValue {
  if (value instanceof Uint8Array) return value.length === 0 ? '' : value;
  return value === undefined ? null : JSON.stringify(value);
}

function decodeValue(stored: StoredValue): Slot['value'] {
  if (typeof stored !== 'string') return stored ?? undefined;
  return stored === '' ? new Uint8Array() : JSON.parse(stored);
}
