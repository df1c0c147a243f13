/** The rows of one memory. Their forms are checked when an agent is imported. */
import * as z from 'zod';
import type { AgentStore } from '../../../../client/connection/index.ts';
import { agentLoopBuckets, openRows } from '../journal.ts';

const dated = { atMs: z.int().min(0).max(8.64e15) };
export const skillFields = {
  when: z.string().min(1).max(300),
  how: z.string().min(1).max(2_000),
  tools: z.array(z.string().max(64)).max(16).default([]),
};
const rowSchemas = {
  core: z.object({ ...dated, text: z.string() }),
  /** `atMs` is the time of the last exchange that the summary covers. */
  summary: z.object({ ...dated, text: z.string() }),
  exchange: z.object({ ...dated, asker: z.string(), request: z.string(), answer: z.string() }),
  note: z.object({ ...dated, text: z.string() }),
  skill: z.object({ ...dated, ...skillFields, good: z.number(), bad: z.number() }),
};
type Tier = keyof typeof rowSchemas;
export type MemoryRow<Name extends Tier> = z.infer<(typeof rowSchemas)[Name]>;

export interface AgentMemoryStore {
  /** Returns all rows of a tier, by id. */
  all<Name extends Tier>(tier: Name): ReadonlyMap<string, MemoryRow<Name>>;
  /** `undefined` deletes. */
  put<Name extends Tier>(tier: Name, id: string, row: MemoryRow<Name> | undefined): void;
}

/** For a request that has no memory. */
export const noMemory: AgentMemoryStore = {
  all: () => new Map(),
  put() {
    throw new Error('Nothing can be saved, because it is unknown for whom this request is.');
  },
};

/** Loads the store once. `open` gives the memory of a scope, such as `all` or `person:ada`. */
export function openMemoryScopes(store: AgentStore) {
  const rows = openRows(store, agentLoopBuckets.memory);
  const stored = new Set<string>();
  const tiers = new Map<string, Map<string, unknown>>();
  function tierAt(place: string): Map<string, unknown> {
    if (!tiers.has(place)) tiers.set(place, new Map());
    return tiers.get(place)!;
  }
  for (const key of store.keys(agentLoopBuckets.memory)) {
    const [scope, tier, id = ''] = key.split(' ');
    stored.add(scope!);
    tierAt(`${scope} ${tier}`).set(id, rows.load(key));
  }
  const open = (scope: string): AgentMemoryStore => ({
    all: <Name extends Tier>(tier: Name) => tierAt(`${scope} ${tier}`) as Map<string, MemoryRow<Name>>,
    put(tier, id, row) {
      rows.save(`${scope} ${tier} ${id}`, row);
      if (row === undefined) tierAt(`${scope} ${tier}`).delete(id);
      else tierAt(`${scope} ${tier}`).set(id, row);
    },
  });
  return { open, has: (scope: string) => stored.has(scope) };
}

export function isMemoryRow(key: string, row: unknown): boolean {
  return Object.entries(rowSchemas).some(
    ([tier, schema]) => tier === key.split(' ')[1] && schema.safeParse(row).success,
  );
}
