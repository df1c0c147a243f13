/**
 * What one keeper has in its node's store: its vote, the rows, and the latest entries. An entry is folded into the rows
 * once a majority has it, and stays a while longer for keepers that are behind.
 */
import type { NodeId } from '../brand.ts';
import type { Store } from '../ports.ts';
import { type KeptRow, keepersOfEntry, rowsOfEntry, termOfEntry } from './entry.ts';
import { type EntryPosition, type KeeperEffects, type KeeperWordOf, packetLength } from './messages.ts';

/** The number in a bucket's name is the version of its rows. */
export const keeperBuckets = { state: 'keepers-1', entries: 'kept-entries-1', rows: 'kept-rows-1' } as const;
/** A row `f/<SHA-256>/…` makes each keeper hold that file. */
export const fileRowPrefix = 'f/';

/** Shows what earlier turns wrote, not this one. */
export type StoreReader = Pick<Store, 'get' | 'scan'>;

interface SavedState {
  term: number;
  votedFor?: NodeId | undefined;
  /** The rows hold all entries up to this one, and `keepers` are those at that point. */
  folded: number;
  keepers: readonly NodeId[];
  /** The last entry that was thrown away. */
  dropped: EntryPosition;
  foldedLength: number;
  /** While rows are being copied: the key up to which they are the leader's. */
  copiedTo?: string | undefined;
}

/** Folded entries that stay, in characters. Judgement: some 30,000 tasks, more than pass while a node restarts. */
const foldedLengthDefault = 32 * 1024 * 1024;
/** What an entry's row costs beside its text. */
const entryOverhead = 256;
const pageRows = 64;
const all = Number.MAX_SAFE_INTEGER;

/** A keeper that has nothing waits for a copy. */
const blank: SavedState = {
  term: 0,
  folded: 0,
  keepers: [],
  foldedLength: 0,
  copiedTo: '',
  dropped: { index: 0, term: 0 },
};

export class KeeperDisk {
  readonly #store: StoreReader;
  readonly #effects: KeeperEffects;
  readonly #foldedLengthMax: number;
  #state: SavedState;
  /** The entries after `folded`. */
  #tail: string[];
  /** As the latest entry has them, committed or not. */
  keepers: readonly NodeId[] = [];

  constructor(store: StoreReader, effects: KeeperEffects, foldedLengthMax = foldedLengthDefault) {
    this.#store = store;
    this.#effects = effects;
    this.#foldedLengthMax = foldedLengthMax;
    const saved = store.get(keeperBuckets.state, 'state');
    this.#state = saved === undefined ? { ...blank } : JSON.parse(String(saved));
    const rows = store.scan(keeperBuckets.entries, keyOf(this.folded + 1), '', all);
    this.#tail = rows.map(({ value }) => String(value));
    this.#findKeepers();
  }

  get state(): Readonly<SavedState> {
    return this.#state;
  }

  get folded(): number {
    return this.#state.folded;
  }

  get lastIndex(): number {
    return this.folded + this.#tail.length;
  }

  get unfolded(): readonly string[] {
    return this.#tail;
  }

  /** Of an entry from `dropped` up to `lastIndex`. */
  positionAt(index: number): EntryPosition {
    const { dropped } = this.#state;
    return index === dropped.index ? dropped : { index, term: termOfEntry(this.entryAt(index)) };
  }

  entryAt(index: number): string {
    if (index > this.folded) return this.#tail[index - this.folded - 1]!;
    return String(this.#store.get(keeperBuckets.entries, keyOf(index)));
  }

  /** Whether the leader's entry at this position is here. What is folded is the same at all keepers. */
  has({ index, term }: EntryPosition): boolean {
    return index <= this.folded || (index <= this.lastIndex && this.positionAt(index).term === term);
  }

  saveVote(term: number, votedFor: NodeId | undefined): void {
    this.#save({ term, votedFor });
  }

  append(entry: string): void {
    this.#tail.push(entry);
    this.#effects.persist(keeperBuckets.entries, keyOf(this.lastIndex), entry);
    this.keepers = keepersOfEntry(entry) ?? this.keepers;
  }

  /** Take back entries that no majority has. */
  cutAfter(index: number): void {
    if (index >= this.lastIndex) return;
    for (; this.lastIndex > index; this.#tail.pop())
      this.#effects.persist(keeperBuckets.entries, keyOf(this.lastIndex), null);
    this.#findKeepers();
  }

  /** Write committed entries into the rows. Nothing may read rows or entries after it in the same turn. */
  fold(index: number): void {
    if (index <= this.folded) return;
    let { keepers, foldedLength, dropped } = this.#state;
    while (foldedLength > this.#foldedLengthMax && dropped.index < this.folded) {
      const entry = this.entryAt(dropped.index + 1);
      dropped = { index: dropped.index + 1, term: termOfEntry(entry) };
      foldedLength -= entry.length + entryOverhead;
      this.#effects.persist(keeperBuckets.entries, keyOf(dropped.index), null);
    }
    const latest = new Map<string, string>();
    for (const entry of this.#tail.splice(0, index - this.folded)) {
      for (const [key, value] of rowsOfEntry(entry)) latest.set(key, value);
      keepers = keepersOfEntry(entry) ?? keepers;
      foldedLength += entry.length + entryOverhead;
    }
    for (const [key, value] of latest) this.#writeRow(key, value);
    this.#save({ folded: index, keepers, foldedLength, dropped });
  }

  getRow(key: string): string | undefined {
    return this.#store.get(keeperBuckets.rows, key)?.toString();
  }

  scanRows(from: string, to: string, limit: number): readonly KeptRow[] {
    return this.#store
      .scan(keeperBuckets.rows, from, to, limit)
      .map(({ key, value }) => [key, String(value)]);
  }

  /** As many rows as fit a packet, and the key of the next one: empty after the last. */
  readPage(from: string): { readonly rows: readonly KeptRow[]; readonly to: string } {
    const rows: KeptRow[] = [];
    for (let length = 0, next = from; ; next = keyAfter(rows.at(-1)![0])) {
      const some = this.scanRows(next, '', pageRows);
      for (const row of some) {
        if (length > packetLength) return { rows, to: row[0] };
        rows.push(row);
        length += row[0].length + row[1].length;
      }
      if (some.length < pageRows) return { rows, to: '' };
    }
  }

  /**
   * Replace a range of rows by the leader's. Its rows change while they are copied; the entries after `at`, which follow
   * the copy, set each changed row again.
   */
  writePage({ at, keepers, from, to }: KeeperWordOf<'copy'>, rows: readonly KeptRow[]): void {
    if (from === '') this.#beginAt(at, keepers);
    const old = new Map(this.scanRows(from, to, all));
    for (const [key, value] of rows) {
      if (old.get(key) !== value) this.#writeRow(key, value);
      old.delete(key);
    }
    for (const key of old.keys()) this.#writeRow(key, '');
    this.#save({ copiedTo: to === '' ? undefined : to });
  }

  /** Begin a group of one, with all that is here. */
  found(self: NodeId): void {
    if (this.#state.copiedTo !== undefined) this.clear();
    this.fold(this.lastIndex);
    this.#beginAt({ index: 0, term: 0 }, [self]);
    this.#save({ term: 0, votedFor: undefined, copiedTo: undefined });
  }

  /** Forget the group and its rows. */
  clear(): void {
    for (const [key] of this.scanRows('', '', all)) this.#writeRow(key, '');
    this.#beginAt(blank.dropped, []);
    this.#save({ ...blank, votedFor: undefined });
  }

  #beginAt(at: EntryPosition, keepers: readonly NodeId[]): void {
    for (let index = this.#state.dropped.index + 1; index <= this.lastIndex; index++)
      this.#effects.persist(keeperBuckets.entries, keyOf(index), null);
    this.#tail = [];
    this.keepers = keepers;
    this.#save({ folded: at.index, dropped: at, keepers, foldedLength: 0 });
  }

  #writeRow(key: string, value: string): void {
    this.#effects.persist(keeperBuckets.rows, key, value === '' ? null : value);
    if (value !== '' && key.startsWith(fileRowPrefix))
      this.#effects.add({ type: 'fetch-file', file: key.split('/')[1]! });
  }

  #findKeepers(): void {
    this.keepers = this.#tail.map(keepersOfEntry).findLast(Boolean) ?? this.#state.keepers;
  }

  #save(change: Partial<SavedState>): void {
    this.#state = { ...this.#state, ...change };
    this.#effects.persist(keeperBuckets.state, 'state', JSON.stringify(this.#state));
  }
}

/** The least key after this one: keys are printable ASCII. */
export function keyAfter(key: string): string {
  return `${key} `;
}

/** The least key after all that begin with `prefix`. */
export function keyBeyond(prefix: string): string {
  return `${prefix}\u007f`;
}

function keyOf(index: number): string {
  return String(index).padStart(15, '0');
}
