/** The leader's view of the rows, including its uncommitted changes. */
import { compareText } from '../bytes.ts';
import { type ReplicatedRow, rowsOfEntry } from './entry.ts';
import { bytesOfRow, type QuotaVerdict, type StorageNeed } from './external/storage-quota.ts';
import { type KeeperDisk, keyAfter, keyBeyond } from './keeper-disk.ts';
import type { LogLeader } from './log-port.ts';
import { packetLength } from './messages.ts';

/**
 * The target size of an entry that keepers store. SQLite reads a whole row whenever it compares the row's key, so large
 * entries slow down every lookup. A work store needs a round trip per entry, and gets packet-sized ones.
 */
const storedEntryLength = 30 * 1024;

export class LeaderRows {
  readonly #disk: KeeperDisk;
  readonly #leadership: LogLeader;
  /** Changes in the log that have not been applied yet, each with its log index. */
  readonly #unfolded = new Map<string, { readonly value: string; readonly index: number }>();
  /** The changes for the next log entry, and the callbacks waiting for it. */
  readonly #open = new Map<string, string>();
  #openLength = 0;
  #grownBytes = 0;
  #openActions: (() => void)[] = [];
  readonly #waiting: { readonly index: number; readonly actions: readonly (() => void)[] }[] = [];

  constructor(disk: KeeperDisk, leadership: LogLeader) {
    this.#disk = disk;
    this.#leadership = leadership;
    for (const [at, entry] of disk.unfolded.entries()) {
      for (const [key, value] of rowsOfEntry(entry)) {
        this.#unfolded.set(key, { value, index: disk.folded + at + 1 });
      }
    }
  }

  getText(key: string): string | undefined {
    return (this.#open.get(key) ?? this.#unfolded.get(key)?.value ?? this.#disk.getRow(key)) || undefined;
  }

  get<Value>(key: string): Value | undefined {
    const text = this.getText(key);
    return text === undefined ? undefined : JSON.parse(text);
  }

  /** The first `limit` rows whose keys begin with `prefix`, after the key `after`. */
  scan(prefix: string, after: string | undefined, limit: number): readonly ReplicatedRow[] {
    const from = after === undefined || after < prefix ? prefix : keyAfter(after);
    const changed = [...this.#unfolded.keys(), ...this.#open.keys()].filter(
      (key) => key.startsWith(prefix) && key >= from,
    );
    const rows = new Map(this.#disk.scanRows(from, keyBeyond(prefix), limit + changed.length));
    for (const key of changed) rows.set(key, this.getText(key) ?? '');
    const standing = [...rows].filter(([, value]) => value !== '');
    return standing.sort(([a], [b]) => compareText(a, b)).slice(0, limit);
  }

  /** Sets a row in the open entry. `undefined` deletes it. */
  set(key: string, value: unknown): void {
    const text = value === undefined ? '' : JSON.stringify(value);
    if (this.#leadership.quota !== undefined) {
      this.#grownBytes += bytesOfRow(key, text) - bytesOfRow(key, this.getText(key));
    }
    this.#openLength += text.length - (this.#open.get(key)?.length ?? -key.length);
    this.#open.set(key, text);
  }

  /** Whether the open entry has reached its size limit and should be appended before more rows are set. */
  get isFull(): boolean {
    return this.#openLength >= (this.#disk.isCache ? packetLength : storedEntryLength);
  }

  /** The storage quota, which is infinite if there is none. */
  get bytesMax(): number {
    return this.#leadership.quota?.bytesMax ?? Number.POSITIVE_INFINITY;
  }

  /** Whether the storage quota allows a change of this kind and size. */
  checkQuota(need: StorageNeed, bytes = 0): QuotaVerdict {
    return this.#leadership.quota?.judge(need, this.#grownBytes + bytes, this.#openLength + bytes) ?? 'fits';
  }

  /** Reserves storage for the rows to grow by this much. */
  expectGrowth(bytes: number): void {
    if (this.#leadership.quota !== undefined) this.#leadership.quota.owedBytes = bytes;
  }

  /**
   * Runs `action` once all changes so far are committed, or never if this node loses leadership first. Reads wait too,
   * because the commit proves that this node is still the leader.
   */
  whenCommitted(action: () => void): void {
    this.#openActions.push(action);
  }

  /** Appends the pending changes to the log as one atomic entry. */
  seal(): void {
    if (this.#open.size + this.#openActions.length === 0) return;
    if (this.#leadership.quota !== undefined) this.#leadership.quota.rowBytes += this.#grownBytes;
    const index = this.#leadership.append(this.#open);
    for (const [key, value] of this.#open) this.#unfolded.set(key, { value, index });
    this.#waiting.push({ index, actions: this.#openActions });
    this.#open.clear();
    this.#openLength = 0;
    this.#grownBytes = 0;
    this.#openActions = [];
  }

  /** Runs the callbacks of entries that are now committed, and returns their number. */
  release(): number {
    let count = 0;
    while (this.#waiting[0] !== undefined && this.#waiting[0].index <= this.#leadership.committed) {
      const { actions } = this.#waiting.shift()!;
      for (const action of actions) action();
      count += actions.length;
    }
    return count;
  }

  forgetFolded(): void {
    for (const [key, { index }] of this.#unfolded) if (index <= this.#disk.folded) this.#unfolded.delete(key);
  }
}
