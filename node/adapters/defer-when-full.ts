/**
 * Keeps a store usable on a full disk. Writes that promise nothing to anybody wait in memory, and reads see them. Any other
 * write fails unless it is durable together with all that wait, so the file always holds a prefix of the commits.
 */
import { dirname } from 'node:path';
import type { StoredRow, Write } from '../../protocol/ports.ts';
import { isDiskFull, isDiskFullError } from '../local/disk-space.ts';
import type { SqliteStore } from './sqlite-store.ts';

/** A disk sends no event when it has space again. */
const checkEveryMs = 1_000;
/** The 20,000 retained events take about a tenth of this. */
const waitingBytesMax = 64 * 2 ** 20;

const sizeOf = (write: Write | undefined) =>
  write === undefined ? 0 : write.key.length + (write.value?.length ?? 0);
const compareKeys = (a: string, b: string) => Buffer.compare(Buffer.from(a), Buffer.from(b));

/** @param store was opened with `survivesFullDisk` */
export function deferWhenFull(store: SqliteStore, mayWait: (write: Write) => boolean): SqliteStore {
  /** By bucket and key. */
  const waiting = new Map<string, Map<string, Write>>();
  let waitingBytes = 0;
  let retryTimer: NodeJS.Timeout | undefined;
  let checked = { atMs: -Infinity, isFull: false };

  function commitAll(writes: readonly Write[]): void {
    if (retryTimer === undefined) return store.commit(writes);
    store.commit([...waiting.values().flatMap((rows) => rows.values()), ...writes]);
    waiting.clear();
    waitingBytes = 0;
    clearInterval(retryTimer);
    retryTimer = undefined;
  }

  function retry(): void {
    try {
      if (!isDiskFull(dirname(store.file))) commitAll([]);
    } catch {
      // The writes keep waiting, and the store is reported as full. The next write that cannot wait gets the error.
    }
  }

  function hold(writes: readonly Write[]): void {
    retryTimer ??= setInterval(retry, checkEveryMs).unref();
    for (const write of writes) {
      const rows = waiting.get(write.bucket) ?? new Map<string, Write>();
      waiting.set(write.bucket, rows);
      waitingBytes -= sizeOf(rows.get(write.key));
      rows.delete(write.key);
      if (write.value === null && store.get(write.bucket, write.key) === undefined) continue;
      rows.set(write.key, write);
      waitingBytes += sizeOf(write);
    }
  }

  const mayHold = (writes: readonly Write[]) => waitingBytes < waitingBytesMax && writes.every(mayWait);

  return {
    ...store,
    get isFull() {
      const atMs = performance.now();
      if (atMs - checked.atMs >= checkEveryMs) checked = { atMs, isFull: isDiskFull(dirname(store.file)) };
      return checked.isFull || retryTimer !== undefined;
    },
    commit(writes) {
      if (retryTimer !== undefined && mayHold(writes)) return hold(writes);
      try {
        commitAll(writes);
      } catch (error) {
        if (!isDiskFullError(error) || !mayHold(writes)) throw error;
        hold(writes);
      }
    },
    get(bucket, key) {
      const write = waiting.get(bucket)?.get(key);
      return write === undefined ? store.get(bucket, key) : (write.value ?? undefined);
    },
    scan(bucket, fromKey, toKey, limit) {
      const rows = waiting.get(bucket);
      if (rows === undefined) return store.scan(bucket, fromKey, toKey, limit);

      const stored = store.scan(bucket, fromKey, toKey, Math.min(limit + rows.size, Number.MAX_SAFE_INTEGER));
      const added = [...rows.values()]
        .filter(({ key }) => compareKeys(key, fromKey) >= 0 && (toKey === '' || compareKeys(key, toKey) < 0))
        .flatMap(({ key, value }): StoredRow[] => (value === null ? [] : [{ key, value }]));
      return [...stored.filter(({ key }) => !rows.has(key)), ...added]
        .sort((a, b) => compareKeys(a.key, b.key))
        .slice(0, limit);
    },
    close() {
      retry();
      clearInterval(retryTimer);
      retryTimer = undefined;
      store.close();
    },
  };
}
