/** The rows as the leader sees them: with all its changes, also those that no majority has yet. */
import { compareText } from '../bytes.ts';
import { type KeptRow, rowsOfEntry } from './entry.ts';
import { type KeeperDisk, keyAfter, keyBeyond } from './keeper-disk.ts';
import type { Leadership } from './leadership.ts';
import { packetLength } from './messages.ts';

export class LeaderRows {
  readonly #disk: KeeperDisk;
  readonly #leadership: Leadership;
  /** Changes that are not in the store's rows yet, each with its entry. */
  readonly #unfolded = new Map<string, { readonly value: string; readonly index: number }>();
  /** What the next entry will hold, and what waits for it. */
  readonly #open = new Map<string, string>();
  #openLength = 0;
  #openActions: (() => void)[] = [];
  readonly #waiting: { readonly index: number; readonly actions: readonly (() => void)[] }[] = [];

  constructor(disk: KeeperDisk, leadership: Leadership) {
    this.#disk = disk;
    this.#leadership = leadership;
    for (const [at, entry] of disk.unfolded.entries())
      for (const [key, value] of rowsOfEntry(entry))
        this.#unfolded.set(key, { value, index: disk.folded + at + 1 });
  }

  getText(key: string): string | undefined {
    return (this.#open.get(key) ?? this.#unfolded.get(key)?.value ?? this.#disk.getRow(key)) || undefined;
  }

  get<Value>(key: string): Value | undefined {
    const text = this.getText(key);
    return text === undefined ? undefined : JSON.parse(text);
  }

  /** The first `limit` rows whose keys begin with `prefix`, after the key `after`. */
  scan(prefix: string, after: string | undefined, limit: number): readonly KeptRow[] {
    const from = after === undefined || after < prefix ? prefix : keyAfter(after);
    const changed = [...this.#unfolded.keys(), ...this.#open.keys()].filter(
      (key) => key.startsWith(prefix) && key >= from,
    );
    const rows = new Map(this.#disk.scanRows(from, keyBeyond(prefix), limit + changed.length));
    for (const key of changed) rows.set(key, this.getText(key) ?? '');
    const standing = [...rows].filter(([, value]) => value !== '');
    return standing.sort(([a], [b]) => compareText(a, b)).slice(0, limit);
  }

  /** `undefined` deletes. */
  set(key: string, value: unknown): void {
    const text = value === undefined ? '' : JSON.stringify(value);
    this.#openLength += text.length - (this.#open.get(key)?.length ?? -key.length);
    this.#open.set(key, text);
  }

  /** Whether the open entry should be sealed before more is set. */
  get isFull(): boolean {
    return this.#openLength >= packetLength;
  }

  /**
   * Act once a majority has stored all that was set so far; never, when this node stops leading before. What only read
   * waits too: the majority shows that nobody else leads.
   */
  whenKept(action: () => void): void {
    this.#openActions.push(action);
  }

  /** Make one entry of what was set: keepers store all of it or nothing. */
  seal(): void {
    if (this.#open.size + this.#openActions.length === 0) return;
    const index = this.#leadership.append(this.#open);
    for (const [key, value] of this.#open) this.#unfolded.set(key, { value, index });
    this.#waiting.push({ index, actions: this.#openActions });
    this.#open.clear();
    this.#openLength = 0;
    this.#openActions = [];
  }

  /** Run what waited for entries that a majority has by now. */
  release(): void {
    while (this.#waiting[0] !== undefined && this.#waiting[0].index <= this.#leadership.committed)
      for (const action of this.#waiting.shift()!.actions) action();
  }

  forgetFolded(): void {
    for (const [key, { index }] of this.#unfolded) if (index <= this.#disk.folded) this.#unfolded.delete(key);
  }
}
