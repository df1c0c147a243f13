/**
 * The state machine for the spaces that this node stores for its agents: their versioned membership and their message
 * log. The nodes that hold a space compare digests and exchange missing entries (anti-entropy), so every entry reaches
 * all of them.
 */

import type { Did, NodeId, SpaceId } from '../brand.ts';
import { compareText } from '../bytes.ts';
import { CompactMap } from '../collections/compact-map.ts';
import { ignore, type Machine } from '../machine.ts';
import type { Members } from '../records.ts';
import type { Verified } from '../signing/signing.ts';
import {
  addAuthors,
  addEntry,
  digestOf,
  entryKeyOf,
  idleBytesMax,
  idleSpacesMax,
  inOrder,
  judgeMembers,
  mayArchive,
  openSpace,
  page,
  type SavedMembers,
  type SpaceArchive,
  type SpaceContent,
  type SpaceDigest,
  type SpaceEntry,
  takePull,
} from './space-content.ts';
import type { SpaceEffect, SpaceInput, SpacePacket } from './space-io.ts';
import { spaceLimits } from './space-limits.ts';

export const membersBucket = 'members';
export const entryBucket = 'entries';
const syncTimer = 'space-sync';

export interface SpaceInit {
  /** @default 10,000 */
  readonly entriesMax?: number;
  /** All entries of one space, in bytes. @default 32 MiB */
  readonly bytesMax?: number;
  /** @default none: all spaces stay in memory */
  readonly archive?: SpaceArchive;
}

export class SpaceMachine implements Machine<SpaceInput, SpaceEffect> {
  readonly #entriesMax: number;
  readonly #bytesMax: number;
  readonly #spaces = new CompactMap<SpaceId, SpaceContent>();
  /** The spaces whose anti-entropy has not ended. Old jobs are not among them, so they cost no time. */
  readonly #syncing = new CompactMap<SpaceId, SpaceContent>();
  /** The spaces in memory that may be archived, with their sizes, oldest first. */
  readonly #idle = new CompactMap<SpaceId, number>();
  readonly #archive: SpaceArchive | undefined;
  /** When the timer fires, which is when the earliest anti-entropy round is due. */
  #timerDueAtMs = Number.POSITIVE_INFINITY;

  constructor(init: SpaceInit = {}) {
    this.#archive = init.archive;
    this.#entriesMax = init.entriesMax ?? spaceLimits.entriesMax;
    this.#bytesMax = init.bytesMax ?? spaceLimits.bytesMax;
  }

  step(input: SpaceInput): readonly SpaceEffect[] {
    switch (input.type) {
      case 'members-seen':
        return this.#seeMembers(input.record, input.hash, input.atMs);
      case 'entry-seen':
        return this.#seeEntry(input.entry, input.atMs, input.isMailed, input.limitFactor);
      case 'packet':
        return this.#answerPacket(input.node, input.packet, input.isHolder, input.atMs);
      case 'erased':
        return this.#erase(input.space);
      case 'expired':
        return this.#expire(input.space);
      case 'holders-found':
        return this.#greet(input.space, input.nodes, input.all);
      case 'loaded':
        return this.#load(input.members, input.entries, input.atMs);
      case 'timer-fired':
        return input.timer === syncTimer ? this.#tick(input.atMs) : ignore('foreign-timer');
    }
  }

  #open(id: SpaceId): SpaceContent {
    const space = openSpace(id);
    this.#spaces.set(id, space);
    return space;
  }

  /** Returns a space, and loads it if it is archived. */
  #find(id: SpaceId): SpaceContent | undefined {
    const known = this.#spaces.get(id);
    const saved = known === undefined ? this.#archive?.members(id) : undefined;
    if (saved === undefined) return known;
    const space = this.#restore(saved, this.#archive!.take(id));
    this.#endSync(space);
    return space;
  }

  #seeMembers(record: Verified<Members>, hash: string, atMs: number): readonly SpaceEffect[] {
    const id = record.space as SpaceId;
    const known = this.#find(id);
    const refusal = judgeMembers(known, record, hash);
    if (refusal !== undefined) return ignore(refusal);
    const space = known ?? this.#open(id);
    const before = new Set(space.members?.members.map((member) => member.agent) ?? []);
    const after = new Set(record.members.map((member) => member.agent));
    space.members = record;
    space.membersHash = hash;
    addAuthors(space, record);
    const waking = this.#wake(space, atMs);
    return [
      {
        type: 'persist',
        bucket: membersBucket,
        key: id,
        value: JSON.stringify({ record, hash, isErased: space.isErased }),
      },
      {
        type: 'members-changed',
        record,
        added: [...after].filter((agent) => !before.has(agent)) as Did[],
        removed: [...before].filter((agent) => !after.has(agent)) as Did[],
      },
      ...this.#unpark(space, atMs),
      ...waking,
    ];
  }

  #erase(id: SpaceId): readonly SpaceEffect[] {
    const known = this.#find(id);
    if (known?.members === undefined) return ignore('unknown-space');
    const { members, membersHash, authors, entries } = known;
    this.#syncing.delete(id);
    this.#idle.delete(id);
    this.#spaces.set(id, { ...openSpace(id), members, membersHash, authors, isErased: true });
    const saved = JSON.stringify({ record: members, hash: membersHash, isErased: true });
    return [
      { type: 'persist', bucket: membersBucket, key: id, value: saved },
      ...[...entries.keys()].map(
        (key) => ({ type: 'persist', bucket: entryBucket, key: `${id}|${key}`, value: null }) as const,
      ),
    ];
  }

  #expire(id: SpaceId): readonly SpaceEffect[] {
    const erased = this.#erase(id);
    this.#spaces.delete(id);
    return [...erased, { type: 'persist', bucket: membersBucket, key: id, value: null }];
  }

  #unpark(space: SpaceContent, atMs: number): readonly SpaceEffect[] {
    const ready = [...space.parked.values()].filter((entry) => space.authors.has(entry.from));
    for (const entry of ready) space.parked.delete(entryKeyOf(entry));
    return ready.flatMap((entry) => this.#seeEntry(entry, atMs));
  }

  #seeEntry(entry: SpaceEntry, atMs: number, isMailed = false, limitFactor = 1): readonly SpaceEffect[] {
    const space = this.#find(entry.space);
    if (space?.members === undefined) return ignore('unknown-space');
    if (space.isErased) return ignore('erased-space');
    if (space.entries.has(entryKeyOf(entry))) return ignore('known-entry');
    if (!space.authors.has(entry.from)) return this.#park(space, entry);
    if (!this.hasRoom(space.id, entry.text.length, limitFactor)) return ignore('space-full');
    addEntry(space, entry);
    space.addedAtMs = atMs;
    return [
      {
        type: 'persist',
        bucket: entryBucket,
        key: `${entry.space}|${entryKeyOf(entry)}`,
        value: JSON.stringify(entry),
      },
      { type: 'entry-added', entry },
      ...(isMailed && space.members.closed !== true ? [] : this.#wake(space, atMs)),
    ];
  }

  #park(space: SpaceContent, entry: SpaceEntry): readonly SpaceEffect[] {
    if (space.parked.size >= parkedMax) return ignore('not-a-member');
    space.parked.set(entryKeyOf(entry), entry);
    return ignore('author-not-known-yet');
  }

  #answerPacket(node: NodeId, packet: SpacePacket, isHolder: boolean, atMs: number): readonly SpaceEffect[] {
    if (packet.kind === 'digest') {
      return packet.digests.flatMap((digest) => this.#compare(node, digest, atMs));
    }
    if (packet.kind !== 'pull') return ignore('handled-as-members-or-entries');
    const space = this.#find(packet.space);
    if (space?.members === undefined) return ignore('unknown-space');
    // Only a member's node may receive the space's entries.
    if (!isHolder) return ignore('not-a-holder');
    if (space.isErased) return answerErased(node, space.members, packet.version);
    const answer = this.#answerPull(node, space, packet.version, packet.have, atMs);
    // Sync again soon only if this node had something to send. A node whose member has moved away lacks entries
    // permanently, and would otherwise exchange its whole list twice a second.
    const isGiving = answer.some((effect) => effect.type === 'send-packet' && effect.packet.kind !== 'pull');
    return isGiving ? [...this.#wake(space, atMs), ...answer] : answer;
  }

  #compare(node: NodeId, digest: SpaceDigest, atMs: number): readonly SpaceEffect[] {
    const space = this.#find(digest.space);
    // The sender considers this node a holder, so a member has moved here or the membership record was lost in transit.
    if (space?.members === undefined) {
      return [
        { type: 'send-packet', node, packet: { kind: 'pull', space: digest.space, version: 0, have: [] } },
      ];
    }
    if (space.isErased) return answerErased(node, space.members, digest.version);
    const isEqual =
      digest.version === space.members.version &&
      digest.count === space.entries.size &&
      digest.xor[0] === space.xorHigh &&
      digest.xor[1] === space.xorLow;
    if (!isEqual && digest.version <= space.members.version && !takePull(space, atMs)) return ignore('busy');
    if (!isEqual) return [{ type: 'send-packet', node, packet: pullOf(space) }];
    if (space.members.closed === true && this.#syncing.has(space.id)) {
      space.inStep = (space.inStep ?? new Set<NodeId>()).add(node);
    }
    return ignore('in-step');
  }

  #answerPull(
    node: NodeId,
    space: SpaceContent,
    version: number,
    have: readonly string[],
    atMs: number,
  ): readonly SpaceEffect[] {
    const known = new Set(have);
    const missing = inOrder(space).filter((entry) => !known.has(entryKeyOf(entry)));
    const effects: SpaceEffect[] = [];
    if (space.members !== undefined && version < space.members.version) {
      effects.push({ type: 'send-packet', node, packet: { kind: 'members', records: [space.members] } });
    }
    for (const texts of page(missing)) {
      effects.push({ type: 'send-packet', node, packet: { kind: 'entries', texts } });
    }
    const lacks = have.some((key) => !space.entries.has(key)) || version > (space.members?.version ?? 0);
    if (lacks && takePull(space, atMs)) effects.push({ type: 'send-packet', node, packet: pullOf(space) });
    return effects.length > 0 ? effects : ignore('in-step');
  }

  #greet(id: SpaceId, nodes: readonly NodeId[], all?: readonly NodeId[]): readonly SpaceEffect[] {
    const space = this.#find(id);
    if (space?.members === undefined) return ignore('unknown-space');
    const mayEnd = space.members.closed === true && space.idleRounds >= closedRoundsMin;
    if (mayEnd && all?.every((node) => space.inStep?.has(node))) this.#endSync(space);
    return nodes.map((node) => ({
      type: 'send-packet',
      node,
      packet: { kind: 'digest', digests: [digestOf(space)] },
    }));
  }

  #tick(atMs: number): readonly SpaceEffect[] {
    this.#timerDueAtMs = Number.POSITIVE_INFINITY;
    const effects: SpaceEffect[] = [];
    for (const space of this.#syncing.values()) {
      // Rounds that are nearly due go along, so that their digests share packets.
      if (space.nextSyncAtMs > atMs + syncFirstMs / 2) continue;
      space.idleRounds += 1;
      space.nextSyncAtMs = atMs + Math.min(syncCapMs, syncFirstMs * 2 ** Math.min(space.idleRounds, 10));
      if (space.members?.closed === true && space.idleRounds >= closedRoundsMax) this.#endSync(space);
      effects.push({ type: 'find-holders', space: space.id, members: membersOf(space) });
    }
    return effects.concat(this.#armForAll());
  }

  #endSync(space: SpaceContent): void {
    space.nextSyncAtMs = Number.POSITIVE_INFINITY;
    space.inStep = undefined;
    this.#syncing.delete(space.id);
    if (this.#archive === undefined || !mayArchive(space.members!, space.isErased)) return;
    this.#idle.set(space.id, space.bytes);

    let bytes = this.#idle.values().reduce((sum, size) => sum + size, 0);
    while (this.#idle.size > idleSpacesMax || (bytes > idleBytesMax && this.#idle.size > 1)) {
      const [oldest, size] = this.#idle.entries().next().value!;
      bytes -= size;
      this.#idle.delete(oldest);
      this.#spaces.delete(oldest);
      this.#archive.put(oldest);
    }
  }

  /** Resets the anti-entropy backoff after a change. It never postpones a round, so busy spaces still sync. */
  #wake(space: SpaceContent, atMs: number): readonly SpaceEffect[] {
    if (!space.isErased) this.#syncing.set(space.id, space);
    this.#idle.delete(space.id);
    space.idleRounds = 0;
    space.inStep?.clear();
    space.nextSyncAtMs = Math.min(space.nextSyncAtMs, atMs + syncFirstMs);
    return this.#arm(space.nextSyncAtMs);
  }

  /** Sets the single timer for all spaces to the earliest due time. It is only ever moved earlier. */
  #arm(dueAtMs: number): readonly SpaceEffect[] {
    if (dueAtMs >= this.#timerDueAtMs) return [];
    this.#timerDueAtMs = dueAtMs;
    return [{ type: 'set-timer', timer: syncTimer, dueAtMs }];
  }

  #armForAll(): readonly SpaceEffect[] {
    let dueAtMs = Number.POSITIVE_INFINITY;
    for (const space of this.#syncing.values()) dueAtMs = Math.min(dueAtMs, space.nextSyncAtMs);
    return this.#arm(dueAtMs);
  }

  #load(
    members: readonly SavedMembers[],
    entries: readonly SpaceEntry[],
    atMs: number,
  ): readonly SpaceEffect[] {
    const bySpace = Map.groupBy(entries, ({ space }): string => space);
    for (const saved of members) {
      const space = this.#restore(saved, bySpace.get(saved.record.space) ?? []);
      if (!space.isErased) this.#syncing.set(space.id, space);
      space.nextSyncAtMs = atMs + syncFirstMs;
    }
    return this.#armForAll();
  }

  #restore({ record, hash, isErased }: SavedMembers, entries: readonly SpaceEntry[]): SpaceContent {
    const space = this.#open(record.space as SpaceId);
    if (isErased) space.isErased = true;
    space.members = record;
    space.membersHash = hash;
    addAuthors(space, record);
    for (const entry of entries) {
      space.authors.add(entry.from);
      addEntry(space, entry);
    }
    return space;
  }

  members(id: SpaceId): Members | undefined {
    return this.#spaces.get(id)?.members ?? this.#archive?.members(id)?.record;
  }

  isLoaded(id: SpaceId): boolean {
    return this.#spaces.has(id);
  }

  isErased(id: SpaceId): boolean {
    return this.#spaces.get(id)?.isErased === true;
  }

  isMember(id: SpaceId, agent: Did): boolean {
    return this.members(id)?.members.some((member) => member.agent === agent) ?? false;
  }

  /** Whether the agent is a member, or ever was. */
  isAuthor(id: SpaceId, agent: Did): boolean {
    return this.#find(id)?.authors.has(agent) === true;
  }

  /** Returns the entries sorted by (timestamp, author, id), which is the same order on every node. */
  entries(id: SpaceId): readonly SpaceEntry[] {
    const space = this.#find(id);
    return space === undefined ? [] : inOrder(space);
  }

  /** Returns the entries in the order of their arrival. The array grows until the space is erased or archived. */
  log(id: SpaceId): readonly SpaceEntry[] {
    return this.#find(id)?.log ?? [];
  }

  /** Whether one more entry of this length stays within a multiple of the limits. */
  hasRoom(id: SpaceId, length: number, limitFactor = 1): boolean {
    const { log = [], bytes = 0 } = this.#find(id) ?? {};
    return log.length < this.#entriesMax * limitFactor && bytes + length <= this.#bytesMax * limitFactor;
  }

  entry(id: SpaceId, entryId: string): SpaceEntry | undefined {
    return this.#find(id)?.entriesById.get(entryId)?.[0];
  }

  /** Returns the agent's spaces that are in memory. */
  spacesOf(agent: Did): readonly SpaceId[] {
    const own = [...this.#spaces.values()].filter(
      ({ id, authors }) => authors.has(agent) && this.isMember(id, agent),
    );
    return own.map(({ id }) => id).sort(compareText);
  }

  /** Returns the spaces in memory: all but the archived ones. */
  spaces(): readonly SpaceId[] {
    return [...this.#spaces.keys()].sort(compareText);
  }
}

/**
 * Delay of the first sync after a change, doubled while nothing differs. Heuristic: repairs a loss almost unnoticed.
 */
const syncFirstMs = 500;
const syncCapMs = 30_000;
/** A dissolved space then syncs only when a node connects, so that old jobs cost an idle node nothing: 13 minutes. */
const closedRoundsMax = 30;
/**
 * The fewest rounds of sync for a closed space, which otherwise stops once all holders are in step. These rounds
 * let the other holders learn that this node is in step too.
 */
const closedRoundsMin = 3;
const parkedMax = 256;

/** A node that missed the owner's request to erase the space gets it with the membership record. */
function answerErased(node: NodeId, record: Members, version: number): readonly SpaceEffect[] {
  if (version >= record.version) return ignore('erased-space');
  return [{ type: 'send-packet', node, packet: { kind: 'members', records: [record] } }];
}

function pullOf(space: SpaceContent): SpacePacket {
  return {
    kind: 'pull',
    space: space.id,
    version: space.members?.version ?? 0,
    have: [...space.entries.keys()].sort(compareText),
  };
}

function membersOf(space: SpaceContent): readonly Did[] {
  return (space.members?.members ?? []).map((member) => member.agent as Did);
}
