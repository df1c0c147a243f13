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
  /** `atMs` is that of the last exchange that it covers. */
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

/** Loads the store once. Returns a function that gives the memory of a scope: `all`, or a requester's DID. */
export function openMemoryScopes(store: AgentStore): (scope: string) => AgentMemoryStore {
  const rows = openRows(store, agentLoopBuckets.memory);
  const tiers = new Map<string, Map<string, unknown>>();
  function tierAt(place: string): Map<string, unknown> {
    if (!tiers.has(place)) tiers.set(place, new Map());
    return tiers.get(place)!;
  }
  for (const key of store.keys(agentLoopBuckets.memory)) {
    const [scope, tier, id = ''] = key.split(' ');
    tierAt(`${scope} ${tier}`).set(id, rows.load(key));
  }
  return (scope) => ({
    all: <Name extends Tier>(tier: Name) => tierAt(`${scope} ${tier}`) as Map<string, MemoryRow<Name>>,
    put(tier, id, row) {
      rows.save(`${scope} ${tier} ${id}`, row);
      if (row === undefined) tierAt(`${scope} ${tier}`).delete(id);
      else tierAt(`${scope} ${tier}`).set(id, row);
    },
  });
}

export function isMemoryRow(key: string, row: unknown): boolean {
  return Object.entries(rowSchemas).some(
    ([tier, schema]) => tier === key.split(' ')[1] && schema.safeParse(row).success,
  );
}
