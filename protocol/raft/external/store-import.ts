/**
 * Watches the work store for a log that this node should join, and creates that log from a Raft group's rows. A new
 * mesh starts its log in the same way, with no rows.
 */
import { utf8Length } from '../../bytes.ts';
import { termOfEntry, writeEntry } from '../entry.ts';
import { createExternalGroupId } from '../group-finder.ts';
import { entryOverhead, fileRowPrefix, isControlKey, type KeeperDisk } from '../keeper-disk.ts';
import type { KeeperGroup } from '../messages.ts';
import { bytesOfRow } from './storage-quota.ts';
import {
  countPadding,
  type LogHead,
  type StoreCaller,
  type StoredEntry,
  type StoreStatus,
} from './work-store.ts';

export class StoreImport {
  readonly #disk: KeeperDisk;
  readonly #caller: StoreCaller;
  #isBusy = false;
  /** The end of the store's log at the latest look. Unset while the store does not answer. */
  seen: (StoreStatus & { readonly last: StoredEntry | undefined }) | undefined;

  constructor(disk: KeeperDisk, caller: StoreCaller) {
    this.#disk = disk;
    this.#caller = caller;
  }

  /** The group whose log is open in the store. */
  get openGroup(): KeeperGroup | undefined {
    const head = this.seen?.last?.head;
    if (head?.state !== 'open') return undefined;
    return { id: head.group, absorbed: head.absorbed, keepers: [], term: 0, external: {} };
  }

  /**
   * Reads the end of the log. If the log belongs to a group that `own` has replaced, the log is closed, so that no
   * node serves it.
   */
  look(own: KeeperGroup | undefined, then?: () => void): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#caller.call(
      async (store) => {
        const seen = await store.peek();
        const { last } = seen;
        if (last?.head.state !== 'open' || own?.absorbed.includes(last.head.group) !== true) return seen;
        const term = termOfEntry(last.entry);
        const head = { ...last.head, state: 'closed', previousTerm: term } as const;
        await store.append({ index: last.index + 1, head, entry: writeEntry(term, []) });
        return store.peek();
      },
      (seen) => {
        this.#isBusy = false;
        this.seen = seen;
        if (seen !== undefined) then?.();
      },
    );
  }

  /**
   * Copies the local rows into a new log, unless one is open. The rows must not change while `isWanted` holds. After a
   * failure the next call starts again, and the conditional append stops any earlier attempt.
   */
  start(own: KeeperGroup | undefined, absorbed: string[], atMs: number, isWanted: () => boolean): void {
    this.look(own, () => {
      if (this.openGroup !== undefined) return;
      const start = this.seen!.lastIndex + 1;
      const head = {
        group: createExternalGroupId(atMs),
        absorbed,
        start,
        previousTerm: 1,
        length: 0,
        liveLength: 0,
        rowBytes: 0,
      };
      this.#copy(start, { ...head, state: 'importing' }, '', isWanted);
    });
  }

  #copy(first: number, before: LogHead, from: string, isWanted: () => boolean): void {
    if (!isWanted()) return;
    const { rows: all, to } = this.#disk.readPage(from);
    const rows = all.filter(([key]) => !isControlKey(key));
    const entry = writeEntry(1, rows);
    const length = before.length + entry.length + entryOverhead;
    const rowBytes = rows.reduce((sum, [key, value]) => sum + bytesOfRow(key, value), before.rowBytes ?? 0);
    const state = to === '' ? 'open' : 'importing';
    const head = { ...before, length, liveLength: length, rowBytes, state } as const;
    const padding = { count: countPadding(utf8Length(entry), this.seen), head: before };
    const index = first + padding.count;
    const stored = { index, head, entry };
    this.#isBusy = true;
    this.#caller.call(
      async (store) => {
        for (const [key] of rows) if (key.startsWith(fileRowPrefix)) await store.putFile(key.split('/')[1]!);
        if (!(await store.append(stored, padding))) return undefined;
        // What precedes this log is a closed log or an abandoned import.
        if (from === '') await store.trim(head.start);
        return store.reserve(rowBytes);
      },
      (status) => {
        this.#isBusy = false;
        if (status === undefined) return;
        this.seen = { ...status, lastIndex: index, last: stored };
        if (to !== '') this.#copy(index + 1, head, to, isWanted);
      },
    );
  }
}
