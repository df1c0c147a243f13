/** A store that costs nothing, for benchmarks of other things. It cannot scan. */
import type { Store } from '../protocol/ports.ts';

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
