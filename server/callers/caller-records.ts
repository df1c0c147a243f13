/** An integration's bounded records for one caller, cached in memory and written through to disk. */
import type { AgentStore } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';

export interface IntegrationRows<Row> {
  get(id: string): Row | undefined;
  /** The oldest first. */
  list(): readonly Row[];
  /** Adds or replaces a row, evicting the oldest finished rows if needed. */
  put(row: Row): void;
  /** False if the store is full of unfinished rows. */
  hasCapacity(): boolean;
}

const format = 1;
/** The limits allow weeks of messages in a few tens of megabytes. */
const rowsMax = 1_000;
const charsMax = 16_000_000;

/** Ids must sort by time, as UUIDs of version 7 do. @throws AmpError AMP-1303 for rows of a newer release */
export function openIntegrationRows<Row extends { readonly id: string }>(
  store: AgentStore,
  bucket: string,
  isFinished: (row: Row) => boolean,
): IntegrationRows<Row> {
  const kept = new Map<string, { readonly row: Row; readonly chars: number }>();
  for (const id of store.keys(bucket)) {
    const text = store.load(bucket, id)!;
    const saved = JSON.parse(text) as { readonly format: number; readonly row: Row };
    if (saved.format !== format) {
      throw new AmpError('AMP-1303', `"${bucket}" has format ${saved.format}; this release reads ${format}.`);
    }
    kept.set(id, { row: saved.row, chars: text.length });
  }

  const unsaved = new Set<string>();

  const fitWithinLimits = (some: readonly { readonly chars: number }[]): boolean =>
    some.length < rowsMax && some.reduce((sum, { chars }) => sum + chars, 0) < charsMax;

  return {
    get: (id) => kept.get(id)?.row,
    list: () => [...kept.values()].map(({ row }) => row),
    hasCapacity: () => fitWithinLimits([...kept.values()].filter(({ row }) => !isFinished(row))),
    put(row) {
      const text = JSON.stringify({ format, row });
      // A row with a private answer is kept only until the node stops. Quotes in users' text are escaped, so they cannot match.
      if (text.includes('"privateOwners":')) unsaved.add(row.id);
      store.save(bucket, row.id, unsaved.has(row.id) ? null : text);
      kept.set(row.id, { row, chars: text.length });
      for (const [id, old] of kept) {
        if (id === row.id || !isFinished(old.row)) continue;
        if (fitWithinLimits([...kept.values()])) return;
        kept.delete(id);
        unsaved.delete(id);
        store.save(bucket, id, null);
      }
    },
  };
}
