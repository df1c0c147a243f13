/** Stores the pass rates of each local requester, so that they outlast its restart. They never leave this node. */
import type { Tally } from '../../../protocol/auction/index.ts';
import type { PeerCore } from '../core/index.ts';
import type { LocalAgent } from '../presence/index.ts';

interface StoredRates {
  readonly at: number;
  readonly tallies: readonly Tally[];
}

const bucket = 'pass-rates-1';
/** There is one row for each requester and skill. The least recently written row is dropped first. */
const rowsMax = 1_000;

/** A script has another DID in each run, so the rates belong to its name and its token. */
function keyOf({ instances }: PeerCore, { did, name, link }: LocalAgent, skill: string): string {
  const token = link?.access?.hash === undefined ? null : link.access.name;
  return JSON.stringify([token, instances.find(did)?.name ?? name, skill]);
}

export function readPassRates(core: PeerCore, requester: LocalAgent, skill: string): readonly Tally[] {
  const stored = core.store.get(bucket, keyOf(core, requester, skill));
  return stored === undefined ? [] : parse(stored).tallies;
}

export function storePassRates(
  core: PeerCore,
  requester: LocalAgent,
  { skill, tallies }: { readonly skill: string; readonly tallies: readonly Tally[] },
): void {
  // A guest could displace the rates of the members.
  if (requester.link?.access?.limits !== undefined) return;

  const key = keyOf(core, requester, skill);
  if (core.store.get(bucket, key) === undefined) makeRoom(core);
  core.turn.persist(bucket, key, JSON.stringify({ at: core.clock.nowMs(), tallies } satisfies StoredRates));
}

function makeRoom({ store, turn }: PeerCore): void {
  const rows = store.scan(bucket, '', '', rowsMax);
  if (rows.length < rowsMax) return;

  const dated = rows.map(({ key, value }) => ({ key, at: parse(value).at })).sort((a, b) => a.at - b.at);
  for (const { key } of dated.slice(0, rowsMax / 10)) turn.persist(bucket, key, null);
}

const parse = (value: unknown): StoredRates => JSON.parse(value as string);
