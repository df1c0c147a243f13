/**
 * Changes the read and write scopes of a space by publishing a new membership record, which every replica enforces. The
 * record also lists revoked permissions that existing entries were written under, so those entries stay valid.
 */
import {
  type AgentScope,
  areScopes,
  createScopes,
  type EarlierScope,
  earlierScopesMax,
  readEarlier,
  readScopes,
  scopesIn,
  writeCuts,
} from '../../../crdt/exchange/index.ts';
import type { EntryChange, Replica } from '../../../crdt/index.ts';
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import type { EdgeMessageOf } from '../../../protocol/messages.ts';
import type { Members } from '../../../protocol/records.ts';
import type { LocalAgent } from '../presence/index.ts';

/** Writes the next version of a space's membership record, signed by one of its owners. */
export type ChangeMembers = (
  space: SpaceId,
  owner: LocalAgent,
  change: (members: Members) => Partial<Members>,
) => Members | undefined;

/** Size limit of the revoked-permission list. It shares a 64 KiB packet with up to 1,000 members. A heuristic value. */
const earlierTextMax = 16 * 1024;

/** One row of that list has at most this many log heads. */
const headsMax = 64;

type Stated = Readonly<Record<string, AgentScope>>;

/** Applies a scope change. Returns the new version of the membership record, or an error. */
export function changeScopes(
  change: ChangeMembers,
  owner: LocalAgent,
  { replica, members }: { readonly replica: Replica; readonly members: Members },
  { space, scopes, keep = true }: EdgeMessageOf<'scope'>,
): Checked<number> {
  if (!members.owners.includes(owner.did)) {
    return refuse('AMP-1404', 'Only an owner of the space can set its read and write permissions.', 'space');
  }
  if (members.closed === true) return refuse('AMP-1405', 'The space is closed.', 'space');
  if (!areScopes(scopes)) {
    return refuse(
      'AMP-1005',
      'Scopes must map a DID or "*" to the blocks that it may "write" and "read".',
      'scopes',
    );
  }
  const earlier = keep ? findEarlierRights(replica, members.policy, scopes as Stated | undefined) : [];
  if (earlier.length > earlierScopesMax || JSON.stringify(earlier).length > earlierTextMax) {
    return refuse(
      'AMP-1707',
      'One record cannot list all the entries that were written under earlier permissions. Pass "keep": false.',
      'keep',
    );
  }
  const next = change(space as SpaceId, owner, ({ policy }) => ({
    policy: withScopes(policy, scopes as Stated | undefined, earlier),
  }));
  return next === undefined
    ? refuse('AMP-1402', 'The space is not known here yet.', 'space')
    : accept(next.version);
}

function withScopes(
  policy: Members['policy'],
  scopes: Stated | undefined,
  earlier: readonly EarlierScope[],
): NonNullable<Members['policy']> {
  const { scopes: _, earlier: _before, ...memory } = (policy?.memory ?? {}) as Record<string, unknown>;
  const rights = {
    ...(scopes === undefined ? {} : { scopes }),
    ...(earlier.length === 0 ? {} : { earlier }),
  };
  return { ...policy, memory: { ...memory, ...rights } };
}

/** Returns the current and previously revoked permissions that existing entries still need once `next` takes effect. */
export function findEarlierRights(
  replica: Pick<Replica, 'entries' | 'heads'>,
  policy: unknown,
  next: Stated | undefined,
): readonly EarlierScope[] {
  const present = scopesIn(policy);
  const bare = createScopes(next);
  const endangered = [...replica.entries()].filter(
    (entry) => present.mayWrite(entry.author, entry) && !bare.mayWrite(entry.author, entry),
  );
  const kept = readEarlier(policy).filter((scope) => endangered.some((entry) => standsBy(entry, [scope])));
  const rest = endangered.filter((entry) => !standsBy(entry, kept));
  const stated = readScopes(policy);
  const fresh = [...new Set(rest.map(({ author }) => author))].sort().flatMap((agent): EarlierScope[] => {
    const write = (stated?.[agent] ?? stated?.['*'])?.write;
    const heads = writeCuts(replica.heads().filter(({ author, seq }) => author === agent && seq >= 0));
    return Array.from({ length: Math.ceil(heads.length / headsMax) }, (_, row) => ({
      agent,
      ...(write === undefined ? {} : { write }),
      heads: heads.slice(row * headsMax, (row + 1) * headsMax),
    }));
  });
  return [...kept, ...fresh];
}

function standsBy(entry: EntryChange, earlier: readonly EarlierScope[]): boolean {
  return createScopes(nothing, earlier).mayWrite(entry.author as Did, entry);
}

const nothing: Stated = { '*': { write: [] } };
