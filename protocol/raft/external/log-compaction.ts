/**
 * One pass of compaction, as in a log-structured file system: it reads the oldest entries, and returns their rows that
 * are still current. Once those are appended again, the entries can be trimmed. So it needs storage for only one entry,
 * and a new leader continues where the old one stopped.
 */
import { type ReplicatedRow, rowsOfEntry } from '../entry.ts';
import type { KeeperDisk } from '../keeper-disk.ts';
import { packetLength } from '../messages.ts';
import type { StoreCaller, StoredEntry } from './work-store.ts';

export class LogCompaction {
  readonly #disk: KeeperDisk;
  readonly #caller: StoreCaller;
  /** The last entry of this pass. The applied rows include it. */
  readonly #end: number;
  #next: number;
  #entries: StoredEntry[] = [];
  #isReading = false;
  /** Also set if the entries cannot be read. The next pass tries again. */
  isDone = false;

  constructor(disk: KeeperDisk, caller: StoreCaller, start: number) {
    this.#disk = disk;
    this.#caller = caller;
    this.#next = start;
    this.#end = disk.folded;
  }

  /** Whether the pass has ended without a failed read. */
  get isComplete(): boolean {
    return this.isDone && this.#next > this.#end;
  }

  /** Returns the rows to append, and the index at which the log then starts. Returns nothing while it reads. */
  step(): { readonly rows: Iterable<ReplicatedRow>; readonly start: number } | undefined {
    if (this.#entries.length === 0) return void this.#read();
    const changed = new Set(this.#disk.unfolded.flatMap(rowsOfEntry).map(([key]) => key));
    const rows = new Map<string, string>();
    let length = 0;
    let start = 0;
    while (this.#entries.length > 0 && length < packetLength / 2) {
      const { index, entry, isPadding } = this.#entries.shift()!;
      // Padding is trimmed only together with the entry that it belongs to.
      if (isPadding !== true) start = index + 1;
      for (const [key, value] of rowsOfEntry(entry)) {
        if (value === '' || changed.has(key) || this.#disk.getRow(key) !== value) continue;
        rows.set(key, value);
        length += key.length + value.length;
      }
    }
    if (this.#entries.length === 0) this.#read();
    return start === 0 ? undefined : { rows, start };
  }

  #read(): void {
    const from = this.#next;
    this.isDone ||= from > this.#end && !this.#isReading;
    if (this.#isReading || this.isDone) return;
    this.#isReading = true;
    this.#caller.call(
      (store) => store.read(from),
      (read) => {
        const entries = read?.entries.filter(({ index }) => index <= this.#end) ?? [];
        this.#isReading = false;
        this.isDone = entries.length === 0 || entries.some(({ index }, at) => index !== from + at);
        if (this.isDone) return;
        this.#entries = entries;
        this.#next = from + entries.length;
      },
    );
  }
}
