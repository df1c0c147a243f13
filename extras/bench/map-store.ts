/** An in-memory store with no I/O cost, for benchmarks that do not measure storage. It does not support `scan`. */
import type { Store } from '../../protocol/ports.ts';

export function createMapStore(): Store {
  const rows = new Map<string, string | Uint8Array>();
  return {
    get: (bucket, key) => rows.get(`${bucket}/${key}`),
    scan: () => [],
    commit(writes) {
      for (const { bucket, key, value } of writes) {
        if (value === null) rows.delete(`${bucket}/${key}`);
        else rows.set(`${bucket}/${key}`, value);
      }
    },
    close: () => rows.clear(),
  };
}
