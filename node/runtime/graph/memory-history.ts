/**
 * Reads and replays the stored log of a space (frames, equivocation proofs and checkpoints), for history and offline
 * audit.
 */

import { findCut, readPolicy, scopesIn } from '../../../crdt/exchange/index.ts';
import { type EditHistory, type EntryPlace, entryOfEntity } from '../../../crdt/graph/index.ts';
import {
  type AgentOwner,
  type CertifiedClaim,
  type EntryChange,
  type Frame,
  frameBucket,
  GraphView,
  type HashBytes,
  type Membership,
  type Replica,
  replayLog,
  type StoredLog,
} from '../../../crdt/index.ts';
import {
  checkpointBucket,
  isResident,
  proofBucket,
  readCheckpointRow,
  readRow,
} from '../../../crdt/replica/index.ts';
import { ClaimTexts, createTextRows } from '../../../crdt/texts/index.ts';
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import { compareText } from '../../../protocol/bytes.ts';
import type { Store } from '../../../protocol/ports.ts';
import type { Members } from '../../../protocol/records.ts';
import type { PeerCore } from '../core/index.ts';

/** Lists the spaces that have stored frames. Reads one row per space, then skips to the next key prefix. */
export function listStoredSpaces(store: Store): readonly SpaceId[] {
  const spaces: SpaceId[] = [];
  for (let from = ''; ; from = `${spaces.at(-1)}0`) {
    const [row] = store.scan(frameBucket, from, '', 1);
    if (row === undefined) return spaces;
    spaces.push(row.key.slice(0, row.key.indexOf('/')) as SpaceId);
  }
}

/** Lists the authors of all stored frames. It reads one row for each author of each space. */
export function listStoredAuthors(store: Store): ReadonlySet<string> {
  const authors = new Set<string>();
  for (let from = ''; ;) {
    const [space, author] = store.scan(frameBucket, from, '', 1)[0]?.key.split('/') ?? [];
    if (author === undefined) return authors;
    authors.add(author);
    from = `${space}/${author}0`;
  }
}

/** Lists the keys that have signed stored epochs and checkpoints. An author's own DID stands for all its keys. */
export function listStoredKeys({ store, mesh, keys }: PeerCore): ReadonlySet<string> {
  const rowsOf = (bucket: string) => store.scan(bucket, '', '', Number.MAX_SAFE_INTEGER);
  const found = new Set<string>(rowsOf(checkpointBucket).flatMap((row) => readCheckpointRow(row)?.key ?? []));
  for (const { key } of rowsOf(proofBucket)) found.add(key.split('/')[1]!);

  for (let from = ''; ;) {
    const [row] = store.scan(frameBucket, from, '', 1);
    if (row === undefined) return found;

    const [space, author, epoch] = row.key.split('/') as [string, string, string];
    found.add(readRow(row, mesh, space, keys.hash)?.key ?? author);
    from = `${space}/${author}/${epoch}0`;
  }
}

/** Sorts frames by their author's timestamp, then by author, epoch and sequence number. */
export function byTime(frames: readonly Frame[]): readonly Frame[] {
  return [...frames].sort(
    (a, b) =>
      a.at - b.at || compareText(a.author, b.author) || compareText(a.epoch, b.epoch) || a.seq - b.seq,
  );
}

export interface WrittenChange extends EntryChange {
  /** Timestamp of the frame that made the change, in Unix ms. */
  readonly at: number;
}

export interface ReplayedMemory {
  readonly replica: Replica;
  readonly graph: GraphView;
  /** Every write in replay order, including writes repeated by a checkpoint or invalidated by an equivocation proof. */
  readonly changes: readonly WrittenChange[];
}

export interface ReplayPlace {
  readonly mesh: string;
  readonly space: string;
  readonly hash: HashBytes;
  /** The latest membership record. Its cut-offs, policy and scopes are applied to the whole history. */
  readonly members: Members | undefined;
  readonly owners?: readonly AgentOwner[];
  /** The owner of the node that holds an author's session key. */
  readonly ownerOfKey?: (author: Did, key: Did) => string | undefined;
  readonly certified?: readonly CertifiedClaim[];
  /** Hash function that binds attestations to the attested content. */
  readonly digest?: (text: string) => string;
}

/** Replays a log in the given order and returns the resulting state. Signatures were verified on receipt. */
export function replayChanges(
  { mesh, space, hash, members, owners, ownerOfKey, certified, digest }: ReplayPlace,
  log: Omit<StoredLog, 'damaged'>,
): ReplayedMemory {
  const membership: Membership = {
    mayWrite: () => 'yes',
    isKnown: () => true,
    maySign: () => 'yes',
    cutAt: (author, epoch) => findCut(members, author, epoch),
  };
  const scopes = scopesIn(members?.policy);
  const keys = new Map(log.frames.map(({ epoch, author, key }) => [`${author}/${epoch}`, key]));
  function ownerOfEpoch(author: Did, epoch: string): string | undefined {
    const key = keys.get(`${author}/${epoch}`);
    return key && ownerOfKey?.(author, key);
  }

  const graph = new GraphView({ ownerOfEpoch, ...(digest && { digest }) }, readPolicy(members?.policy));
  graph.learnOwners(owners ?? []);
  graph.learnCertified(certified ?? []);
  const rows = createTextRows(new Map(log.texts));
  const texts = new ClaimTexts({ rows, hash, nowMs: () => 0, isErased: (entity) => log.erased.has(entity) });
  const changes: WrittenChange[] = [];
  const replica = replayLog({ mesh, space, hash, ...log, membership }, (effect) => {
    if (effect.type === 'frozen') return void graph.markForked(effect.author);
    graph.apply(
      effect.changes.map((change) =>
        scopes.mayWrite(change.author, change) ? texts.open(change) : { ...change, value: undefined },
      ),
    );
    changes.push(...effect.changes.map((change) => ({ ...change, at: change.mark.at })));
  });
  return { replica, graph, changes };
}

/** The history of a space that has no view on disk, from the changes of a replay. */
export function indexChanges(changes: readonly EntryChange[]): EditHistory {
  const nameOf = ({ author, key }: EntryPlace) => `${author}/${key}`;
  const sorted = changes.toSorted((a, b) => a.mark.at - b.mark.at || compareText(a.mark.epoch, b.mark.epoch));
  const byPlace = Map.groupBy(sorted, nameOf);

  return {
    versions: (place) => byPlace.get(nameOf(place)) ?? [],
    rewrittenAfter: (atMs, limit) =>
      [...byPlace.values()]
        .filter((versions) => versions.length > 1)
        .map((versions) => versions.at(-1)!)
        .filter(({ key, mark }) => !isResident(key) && mark.at > atMs)
        .slice(0, limit),
    latest: (limit) => ({ changes: sorted.slice(-limit), total: sorted.length }),
  };
}

/** The writes that made, attested, related or retracted an entity, the oldest first. */
export function listChangesOf(
  entity: string,
  { store, attestations }: GraphView,
  history: EditHistory,
): EntryChange[] {
  const { author, key } = entryOfEntity(entity);
  const incoming = store.relations.at('to', entity, { withRetracted: true });
  const places = [
    { author, key },
    { author, key: `x/${key}` },
    ...attestations.get(entity).values(),
    ...store.relations.at('from', entity, { withRetracted: true }),
    ...incoming.filter(({ body }) => body.from !== entity),
  ];
  return places.flatMap((place) => history.versions(place)).sort((a, b) => a.mark.at - b.mark.at);
}
