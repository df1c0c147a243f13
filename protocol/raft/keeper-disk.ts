/**
 * A keeper's persistent Raft state: its term and vote, the applied rows, and the recent log. A committed entry is
 * applied ("folded") into the rows, and then retained for a while for lagging followers.
 */
import type { NodeId } from '../brand.ts';
import type { Store, Write } from '../ports.ts';
import { keepersOfEntry, type ReplicatedRow, rowsOfEntry, termOfEntry } from './entry.ts';
import { type EntryPosition, type KeeperEffects, packetLength, type RaftMessageOf } from './messages.ts';

/** The number in each bucket's name is its format version. */
export const keeperBuckets = {
  state: 'keepers-1',
  entries: 'kept-entries-1',
  rows: 'kept-rows-1',
  /** Rows of groups that this node has left, under `<group id>/<key>`. */
  archive: 'kept-archive-1',
} as const;
/** A row with the key `f/<SHA-256>/…` makes every keeper store that file. */
export const fileRowPrefix = 'f/';
/** Rows that hold a group's id once it has stopped serving: `moving` for any reason, `migrating` for a migration. */
export const controlKeys = { moving: 'moving', migrating: 'migrating' } as const;

/** A row that tells the next leader that the rows may lack committed changes: they are from a backup or a forced recovery. */
export const rolledBackKey = 'rolled-back';
/** A row that changes whenever deleted rows must also disappear from logs and files. */
export const erasureKey = 'erased';
/** In the bucket `state`: the value of that row for which this node has last rewritten its files. */
export const scrubbedKey = 'scrubbed';

export function isControlKey(key: string): boolean {
  return Object.hasOwn(controlKeys, key);
}

/** Read access to the store. It shows the writes of earlier turns, but not the writes of the current turn. */
export type StoreReader = Pick<Store, 'get' | 'scan'>;

/** Returns the write that marks a store as restored from a backup. `id` must differ for each restore. */
export function restoreMarker(id: string | null): Write {
  return { bucket: keeperBuckets.state, key: 'restored', value: id };
}

interface SavedState {
  term: number;
  votedFor?: NodeId | undefined;
  /** The last applied log index. `keepers` is the membership at that index. */
  folded: number;
  keepers: readonly NodeId[];
  /** The last entry removed by log compaction. */
  dropped: EntryPosition;
  foldedLength: number;
  /** While a snapshot is being installed: the key up to which the rows have been received. */
  copiedTo?: string | undefined;
}

/**
 * Size of the applied log that is retained, in characters. Heuristic: about 30,000 tasks, more than a restart misses.
 */
const foldedLengthDefault = 32 * 1024 * 1024;
/** Estimated storage overhead per log entry. */
export const entryOverhead = 256;
const pageRows = 64;
const all = Number.MAX_SAFE_INTEGER;

/** The initial state: a keeper with no data waits for a snapshot. */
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
  readonly foldedLengthMax: number;
  /** Set while the log is in a work store. Entries are then not stored here, only the rows that result from them. */
  isCache = false;
  #state: SavedState;
  /** The log entries that have not been applied yet. */
  #tail: string[];
  /** The entries that the last `fold` applied. Followers that get entries once per tick may still need them. */
  #lastFolded: readonly string[] = [];
  /** The term and length of the retained entries that were applied since the start, so that compaction reads none. */
  readonly #foldedSizes = new Map<number, { readonly term: number; readonly length: number }>();
  /** The membership in the latest log entry, whether committed or not. */
  keepers: readonly NodeId[] = [];
  #restored: string | undefined;
  /** The entry with which rebuilt rows become complete. */
  #completeAt: number | undefined;

  constructor(store: StoreReader, effects: KeeperEffects, foldedLengthMax = foldedLengthDefault) {
    this.#store = store;
    this.#effects = effects;
    this.foldedLengthMax = foldedLengthMax;
    const saved = store.get(keeperBuckets.state, 'state');
    this.#state = saved === undefined ? { ...blank } : JSON.parse(String(saved));
    const rows = store.scan(keeperBuckets.entries, keyOf(this.folded + 1), '', all);
    this.#tail = rows.map(({ value }) => String(value));
    this.#restored = store.get(keeperBuckets.state, 'restored')?.toString();
    this.#findKeepers();
  }

  /**
   * Set while this node may have forgotten votes or acknowledged entries. Raft's safety depends on both, so the node
   * neither votes nor stands for election until a leader readmits it.
   */
  get restored(): string | undefined {
    return this.#restored;
  }

  set restored(id: string | undefined) {
    if (id === this.#restored) return;
    this.#restored = id;
    const { bucket, key } = restoreMarker(null);
    this.#effects.persist(bucket, key, id ?? null);
  }

  /** Whether this node has a complete copy of the rows, as of some point in time. */
  get hasCopy(): boolean {
    return this.#state.copiedTo === undefined;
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

  get last(): EntryPosition {
    return this.positionAt(this.lastIndex);
  }

  /** Whether enough entries wait that applying them later saves writes, but not so many that it would block for long. */
  get isBusy(): boolean {
    const length = this.#tail.reduce((sum, entry) => sum + entry.length, 0);
    return length > packetLength / 2 && length < 32 * packetLength;
  }

  get unfolded(): readonly string[] {
    return this.#tail;
  }

  /** Returns the index and term of an entry between `dropped` and `lastIndex`. */
  positionAt(index: number): EntryPosition {
    const { dropped } = this.#state;
    return index === dropped.index ? dropped : { index, term: termOfEntry(this.entryAt(index)) };
  }

  entryAt(index: number): string {
    if (index > this.folded) return this.#tail[index - this.folded - 1]!;
    const recent = this.#lastFolded.at(index - this.folded - 1);
    return recent ?? String(this.#store.get(keeperBuckets.entries, keyOf(index)));
  }

  /**
   * Raft's log-matching check for the leader's entry at this position. Applied entries are identical on all keepers.
   */
  has({ index, term }: EntryPosition): boolean {
    return index <= this.folded || (index <= this.lastIndex && this.positionAt(index).term === term);
  }

  saveVote(term: number, votedFor: NodeId | undefined): void {
    this.#save({ term, votedFor });
  }

  append(entry: string): void {
    this.#tail.push(entry);
    if (!this.isCache) this.#effects.persist(keeperBuckets.entries, keyOf(this.lastIndex), entry);
    this.keepers = keepersOfEntry(entry) ?? this.keepers;
  }

  /** Truncates the uncommitted entries after `index`. */
  cutAfter(index: number): void {
    if (index >= this.lastIndex) return;
    for (; this.lastIndex > index; this.#tail.pop()) {
      this.#effects.persist(keeperBuckets.entries, keyOf(this.lastIndex), null);
    }
    this.#findKeepers();
  }

  /** Applies committed entries up to `index` to the rows. Rows and entries must not be read again in the same turn. */
  fold(index: number): void {
    if (this.#completeAt !== undefined && index >= this.#completeAt) {
      this.#completeAt = undefined;
      this.#save({ copiedTo: undefined });
    }
    if (index <= this.folded) return;
    let { keepers } = this.#state;
    let { foldedLength, dropped } = this.#dropEntries(this.foldedLengthMax, this.folded);
    if (this.isCache) dropped = this.positionAt(index);
    const latest = new Map<string, string>();
    this.#lastFolded = this.#tail.splice(0, index - this.folded);
    for (const [at, entry] of this.#lastFolded.entries()) {
      for (const [key, value] of rowsOfEntry(entry)) latest.set(key, value);
      keepers = keepersOfEntry(entry) ?? keepers;
      if (this.isCache) continue;
      const size = sizeOf(entry);
      this.#foldedSizes.set(this.folded + at + 1, size);
      foldedLength += size.length;
    }
    for (const [key, value] of latest) this.#writeRow(key, value);
    this.#save({ folded: index, keepers, foldedLength, dropped });
  }

  /** Deletes the applied entries up to `index`. A follower that lacks one of them then needs a snapshot. */
  trim(index: number): void {
    if (!this.isCache) this.#save(this.#dropEntries(0, Math.min(index, this.folded)));
  }

  #dropEntries(lengthMax: number, lastIndex: number): Pick<SavedState, 'foldedLength' | 'dropped'> {
    let { foldedLength, dropped } = this.#state;
    while (foldedLength > lengthMax && dropped.index < lastIndex) {
      const { term, length } =
        this.#foldedSizes.get(dropped.index + 1) ?? sizeOf(this.entryAt(dropped.index + 1));
      dropped = { index: dropped.index + 1, term };
      this.#foldedSizes.delete(dropped.index);
      foldedLength -= length;
      this.#effects.persist(keeperBuckets.entries, keyOf(dropped.index), null);
    }
    return { foldedLength, dropped };
  }

  getRow(key: string): string | undefined {
    return this.#store.get(keeperBuckets.rows, key)?.toString();
  }

  scanRows(from: string, to: string, limit: number): readonly ReplicatedRow[] {
    return this.#store
      .scan(keeperBuckets.rows, from, to, limit)
      .map(({ key, value }) => [key, String(value)]);
  }

  /** Reads one packet-sized snapshot chunk. `to` is the first key of the next chunk, or empty after the last. */
  readPage(from: string): { readonly rows: readonly ReplicatedRow[]; readonly to: string } {
    const rows: ReplicatedRow[] = [];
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
   * Installs one snapshot chunk, replacing that key range. The leader's rows may change during the transfer, but
   * replaying the log after `at` sets each changed row again.
   */
  writePage({ at, keepers, from, to }: RaftMessageOf<'copy'>, rows: readonly ReplicatedRow[]): void {
    if (from === '') this.#beginAt(at, keepers);
    const old = new Map(this.scanRows(from, to, all));
    for (const [key, value] of rows) {
      if (old.get(key) !== value) this.#writeRow(key, value);
      old.delete(key);
    }
    for (const key of old.keys()) this.#writeRow(key, '');
    this.#save({ copiedTo: to === '' ? undefined : to });
  }

  /** Bootstraps a single-node group from the local data. */
  found(self: NodeId): void {
    if (!this.hasCopy) this.clear();
    this.restored = undefined;
    this.fold(this.lastIndex);
    this.#beginAt({ index: 0, term: 0 }, [self]);
    this.#save({ term: 0, votedFor: undefined, copiedTo: undefined });
  }

  /** Copies the rows, with the entries that are not applied yet, into the archive bucket. */
  archive(group: string): void {
    const rows = new Map([...this.scanRows('', '', all), ...this.#tail.flatMap(rowsOfEntry)]);
    for (const [key, value] of rows) {
      if (value !== '') this.#effects.persist(keeperBuckets.archive, `${group}/${key}`, value);
    }
  }

  /** Marks rows that were rebuilt from a work store as complete. */
  markComplete(): void {
    this.#completeAt ??= this.hasCopy ? undefined : this.lastIndex;
  }

  /** Deletes the group's state and all rows. The next entry follows `at`. */
  clear(at = blank.dropped): void {
    this.#completeAt = undefined;
    for (const [key] of this.scanRows('', '', all)) this.#writeRow(key, '');
    this.#beginAt(at, []);
    this.#save({ term: 0, votedFor: undefined, copiedTo: '' });
  }

  #beginAt(at: EntryPosition, keepers: readonly NodeId[]): void {
    for (let index = this.#state.dropped.index + 1; index <= this.lastIndex; index++) {
      this.#effects.persist(keeperBuckets.entries, keyOf(index), null);
    }
    this.#tail = [];
    this.#lastFolded = [];
    this.#foldedSizes.clear();
    this.keepers = keepers;
    this.#save({ folded: at.index, dropped: at, keepers, foldedLength: 0 });
  }

  #writeRow(key: string, value: string): void {
    this.#effects.persist(keeperBuckets.rows, key, value === '' ? null : value);
    if (value !== '' && key.startsWith(fileRowPrefix)) {
      this.#effects.add({ type: 'fetch-file', file: key.split('/')[1]! });
    }
  }

  #findKeepers(): void {
    this.keepers = this.#tail.map(keepersOfEntry).findLast(Boolean) ?? this.#state.keepers;
  }

  #save(change: Partial<SavedState>): void {
    this.#state = { ...this.#state, ...change };
    this.#effects.persist(keeperBuckets.state, 'state', JSON.stringify(this.#state));
  }
}

/** Raft's comparison of two logs by their last entries. */
export function isAsUpToDate(last: EntryPosition, other: EntryPosition): boolean {
  return last.term > other.term || (last.term === other.term && last.index >= other.index);
}

/** Returns the smallest key greater than this one. Keys are printable ASCII. */
export function keyAfter(key: string): string {
  return `${key} `;
}

/** Returns the smallest key greater than all keys that begin with `prefix`. */
export function keyBeyond(prefix: string): string {
  return `${prefix}\u007f`;
}

function sizeOf(entry: string): { readonly term: number; readonly length: number } {
  return { term: termOfEntry(entry), length: entry.length + entryOverhead };
}

function keyOf(index: number): string {
  return String(index).padStart(15, '0');
}
