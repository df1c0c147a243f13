/**
 * Storage for agent state that must survive a restart, such as accepted work and fencing numbers. It is synchronous, so
 * that a write is durable before any message that depends on it is sent.
 */
import type { Store } from '../../protocol/ports.ts';

export interface AgentStore {
  load(bucket: string, key: string): string | undefined;
  /** Durable when this method returns; `null` deletes. */
  save(bucket: string, key: string, value: string | null): void;
  /** Lists the keys of a bucket in byte order. */
  keys(bucket: string): readonly string[];
  /** Removes deleted values from the store's files. */
  compact?(): void;
}

/** Creates an in-memory store, whose contents are lost when the program ends. */
export function createMemoryStore(): AgentStore {
  const buckets = new Map<string, Map<string, string>>();
  return {
    load: (bucket, key) => buckets.get(bucket)?.get(key),
    save(bucket, key, value) {
      const rows = buckets.get(bucket) ?? new Map<string, string>();
      buckets.set(bucket, rows);
      if (value === null) rows.delete(key);
      else rows.set(key, value);
    },
    keys: (bucket) => [...(buckets.get(bucket)?.keys() ?? [])].sort(),
  };
}

/** Adapts a node's `Store` port, such as `openSqliteStore`, to an {@link AgentStore}. */
export function fromStore(store: Store): AgentStore {
  return {
    load(bucket, key) {
      const value = store.get(bucket, key);
      return typeof value === 'string' ? value : undefined;
    },
    save: (bucket, key, value) => store.commit([{ bucket, key, value }]),
    keys: (bucket) => store.scan(bucket, '', '', Number.MAX_SAFE_INTEGER).map((row) => row.key),
  };
}

/** The part of the browser's `localStorage` API that is used. */
export interface StorageLike {
  readonly length: number;
  key(index: number): string | null;
  getItem(key: string): string | null;
  setItem(key: string, value: string): void;
  removeItem(key: string): void;
}

/** On a browser's `localStorage`; `prefix` keeps agents apart. */
export function fromStorage(storage: StorageLike, prefix: string): AgentStore {
  const nameOf = (bucket: string, key: string) => `${prefix}/${bucket}/${key}`;
  return {
    load: (bucket, key) => storage.getItem(nameOf(bucket, key)) ?? undefined,
    save(bucket, key, value) {
      if (value === null) storage.removeItem(nameOf(bucket, key));
      else storage.setItem(nameOf(bucket, key), value);
    },
    keys(bucket) {
      const start = nameOf(bucket, '');
      const all = Array.from({ length: storage.length }, (_, at) => storage.key(at) ?? '');
      return all
        .filter((name) => name.startsWith(start))
        .map((name) => name.slice(start.length))
        .sort();
    },
  };
}
