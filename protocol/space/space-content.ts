/** The contents of one space: its membership and its message log, with a digest for anti-entropy. */
import type { Did, NodeId, SpaceId } from '../brand.ts';
import { compareText } from '../bytes.ts';
import { CompactMap } from '../collections/compact-map.ts';
import { readPrivateOwners } from '../privacy/index.ts';
import type { Members } from '../records.ts';
import type { Verified } from '../signing/signing.ts';

/** A signed message in a space, with the fields that the state machine needs. */
export interface SpaceEntry {
  readonly id: string;
  readonly space: SpaceId;
  readonly from: Did;
  readonly at: number;
  readonly text: string;
}

export interface SpaceDigest {
  readonly space: SpaceId;
  readonly version: number;
  readonly count: number;
  /** Exclusive or of the last 48 bits of all entry ids. */
  readonly xor: readonly [number, number];
}

export interface SpaceContent {
  readonly id: SpaceId;
  members: Members | undefined;
  membersHash: string;
  readonly entries: CompactMap<string, SpaceEntry>;
  /** The entries in the order of their arrival. */
  readonly log: SpaceEntry[];
  readonly entriesById: CompactMap<string, SpaceEntry[]>;
  /** Entries whose author is in no known membership version. They wait for the record that admits the author. */
  readonly parked: CompactMap<string, SpaceEntry>;
  readonly authors: Set<Did>;
  /** The entries were deleted, and none is accepted any more. */
  isErased?: boolean;
  /** Of a closed space: the nodes that have sent an equal digest since its last change. */
  inStep?: Set<NodeId> | undefined;
  bytes: number;
  xorHigh: number;
  xorLow: number;
  addedAtMs: number;
  pulledAtMs: number;
  idleRounds: number;
  nextSyncAtMs: number;
}

export interface SavedMembers {
  readonly record: Verified<Members>;
  readonly hash: string;
  readonly isErased?: boolean | undefined;
}

/** The stored spaces that are not in memory. */
export interface SpaceArchive {
  members(id: SpaceId): SavedMembers | undefined;
  /** Returns the entries of a space that goes back into memory. */
  take(id: SpaceId): readonly SpaceEntry[];
  /** Notes that a space has left memory. Its last change was several rounds of anti-entropy ago. */
  put(id: SpaceId): void;
}

/** Closed spaces that stay in memory and are compared with a node that connects. Heuristic: about 6 MB of lookups. */
export const idleSpacesMax = 256;
/** The size of their entries. A space with a series of votes is much larger than that of a job. */
export const idleBytesMax = 16 * 1024 * 1024;

/** A private space stays in memory, because the node must redact its messages and erase it when its folder changes. */
export function mayArchive({ space, closed, policy }: Members, isErased = false): boolean {
  return closed === true && space !== 'commons' && !isErased && readPrivateOwners(policy).length === 0;
}

export function openSpace(id: SpaceId): SpaceContent {
  return {
    id,
    members: undefined,
    membersHash: '',
    entries: new CompactMap(),
    log: [],
    entriesById: new CompactMap(),
    parked: new CompactMap(),
    authors: new Set(),
    bytes: 0,
    xorHigh: 0,
    xorLow: 0,
    addedAtMs: 0,
    pulledAtMs: 0,
    idleRounds: 0,
    nextSyncAtMs: Number.POSITIVE_INFINITY,
  };
}

/**
 * Returns an entry's key. Authors choose their own ids and two may collide, so it includes the end of the author's DID.
 */
export function entryKeyOf(entry: Pick<SpaceEntry, 'id' | 'from'>): string {
  return `${entry.id}|${entry.from.slice(-10)}`;
}

export function addEntry(space: SpaceContent, entry: SpaceEntry): void {
  space.entries.set(entryKeyOf(entry), entry);
  space.entriesById.set(entry.id, [...(space.entriesById.get(entry.id) ?? []), entry]);
  space.log.push(entry);
  space.bytes += entry.text.length;
  space.xorHigh = (space.xorHigh ^ Number.parseInt(entry.id.slice(-12, -6), 16)) >>> 0;
  space.xorLow = (space.xorLow ^ Number.parseInt(entry.id.slice(-6), 16)) >>> 0;
}

export function digestOf(space: SpaceContent): SpaceDigest {
  const version = space.members?.version ?? 0;
  return { space: space.id, version, count: space.entries.size, xor: [space.xorHigh, space.xorLow] };
}

/** Returns the entries sorted by (timestamp, author, id), which is the same order on every node. */
export function inOrder(space: SpaceContent): readonly SpaceEntry[] {
  return [...space.entries.values()].sort(
    (a, b) => a.at - b.at || compareText(a.from, b.from) || compareText(a.id, b.id),
  );
}

/** Maximum size of one reply to a pull, in bytes, so that a packet stays under the batch limit. */
const pageBytesMax = 48 * 1024;

export function* page(entries: readonly SpaceEntry[]): Generator<readonly string[]> {
  let texts: string[] = [];
  let bytes = 0;
  for (const entry of entries) {
    if (texts.length > 0 && bytes + entry.text.length > pageBytesMax) {
      yield texts;
      texts = [];
      bytes = 0;
    }
    texts.push(entry.text);
    bytes += entry.text.length;
  }
  if (texts.length > 0) yield texts;
}

/** Returns why a membership record is rejected, or `undefined` if it is accepted. */
export function judgeMembers(
  known: SpaceContent | undefined,
  record: Members,
  hash: string,
): string | undefined {
  const signerOwns = record.owners.includes(record.signer);
  if (!signerOwns) return 'signer-is-no-owner';
  const before = known?.members;
  if (before === undefined) return undefined;
  if (record.version < before.version) return 'older-members';
  if (!before.owners.includes(record.signer)) return 'signer-was-no-owner';
  // Two owners, or one on two nodes, wrote the same version: the smaller hash wins everywhere.
  if (record.version === before.version) return hash < known!.membersHash ? undefined : 'older-members';
  return undefined;
}

/** Records all authors, including former members, so that a node that joins later accepts their entries. */
export function addAuthors({ authors }: SpaceContent, { members, owners, removed = [] }: Members): void {
  for (const { agent } of [...members, ...removed]) authors.add(agent as Did);
  for (const owner of owners) authors.add(owner as Did);
}

/** Up to this many entries, a pull is smaller than one page. */
const cheapPullMax = 500;
const quietMs = 1_000;
const pullPauseMsPerEntry = 5;

/**
 * Whether to pull now, which is then noted. A pull lists all entries, and the digests of a busy space differ by those in
 * transit. So a large space waits until it is quiet, or for a time that grows with the cost.
 */
export function takePull(space: SpaceContent, nowMs: number): boolean {
  const { size } = space.entries;
  const isBusy = size > cheapPullMax && Math.abs(nowMs - space.addedAtMs) < quietMs;
  if (isBusy && nowMs - space.pulledAtMs < size * pullPauseMsPerEntry) return false;

  space.pulledAtMs = nowMs;
  return true;
}
