/**
 * The Raft leader's state for one term: it replicates the log to each follower, advances the commit index, and replaces
 * failed keepers.
 * @see Ongaro 2014, Consensus: Bridging Theory and Practice, §3.5, §3.6 and §4.1
 */
import type { NodeId } from '../brand.ts';
import { isMajority, type KeeperFacts, planKeepers } from './choose-keepers.ts';
import { type ReplicatedRow, writeEntry } from './entry.ts';
import type { KeeperParts, LogLeader, MembershipFacts } from './log-port.ts';
import { type EntryPosition, packetLength, type RaftMessageOf } from './messages.ts';

/** Timeouts are counted in ticks, so that a paused process does not conclude that the others have failed. */
export const keeperTickMs = 200;
/** Heuristic: a heartbeat every second and an election timeout of four. A closed connection is noticed immediately. */
export const keeperTicks = { heartbeat: 5, resend: 3, silence: 20, replace: 50, gone: 300 } as const;
/** For ten minutes after its removal, a node may be flapping, and is no reason for another quick replacement. */
const flappingTicks = 3_000;
/** A leader hands over if its commits take this long, and this many times as long as those of a majority. */
const slowDisk = { msMin: 200, factor: 10 } as const;
/** Probability of starting an election in each leaderless tick. The randomization makes split votes rare. */
export const electionChance = 0.25;

/** Packets sent to a follower without waiting for a reply. Heuristic: enough for one request from each of 40 busy workers. */
const inFlightMax = 4;

interface Follower {
  /** The index after which entries are sent (Raft's nextIndex minus one). */
  after: number;
  /** The last index that this follower has confirmed (Raft's matchIndex). */
  stored: number;
  copy: { readonly at: EntryPosition; readonly keepers: readonly NodeId[]; from: string } | undefined;
  isAwaited: boolean;
  /** The last index that was sent. */
  sentIndex: number;
  /** True if the last packets could not hold all the entries that the follower lacks. */
  isFarBehind: boolean;
  sentAtTick: number;
  heardAtTick: number;
  sentCommitted: number;
  commitMs?: number | undefined;
  /**
   * The follower's latest restore. Its acknowledgements do not count while `isPending`. The entry at `index` was appended
   * after the restore became known, and commits without the follower. That proves that this leader is not outdated.
   */
  restore?: { readonly id: string; readonly index: number; isPending: boolean };
}

export class Leadership implements LogLeader {
  readonly #parts: KeeperParts;
  readonly #followers = new Map<NodeId, Follower>();
  readonly #firstIndex: number;
  /** The index of the latest membership change. The next change waits until it is committed. */
  #changeIndex: number;
  /** A non-voting node that is catching up before it becomes a keeper. */
  #learner: NodeId | undefined;
  readonly #removedAtTick = new Map<NodeId, number>();
  #tick = 0;
  committed: number;
  /** Keepers that are shutting down and that the group no longer needs, as of the last {@link regroup}. */
  released: readonly NodeId[] = [];

  constructor(parts: KeeperParts, committed: number) {
    this.#parts = parts;
    this.committed = committed;
    for (const node of parts.disk.keepers) if (node !== parts.self) this.#follow(node);
    this.#firstIndex = this.append([]);
    this.#changeIndex = this.#firstIndex;
  }

  /** Whether no membership change is pending, as of the last {@link regroup}. */
  get isSettled(): boolean {
    return this.#learner === undefined && this.committed >= this.#changeIndex;
  }

  /** Whether a membership change has been appended and is not committed yet. */
  get isChanging(): boolean {
    return this.#changeIndex > this.#firstIndex && this.committed < this.#changeIndex;
  }

  get hasSlowDisk(): boolean {
    const ownMs = this.#parts.commitMs?.() ?? 0;
    const isFast = (node: NodeId) =>
      this.isAvailable(node) && (this.#followers.get(node)?.commitMs ?? Infinity) * slowDisk.factor <= ownMs;
    return ownMs >= slowDisk.msMin && this.isSettled && isMajority(this.#parts.disk.keepers, isFast);
  }

  /** Appends an entry to the log and returns its index. */
  append(rows: Iterable<ReplicatedRow>, keepers?: readonly NodeId[]): number {
    const { disk } = this.#parts;
    disk.append(writeEntry(disk.state.term, rows, keepers));
    return disk.lastIndex;
  }

  isHeard(node: NodeId, withinTicks: number = keeperTicks.silence): boolean {
    const follower = this.#followers.get(node);
    return follower === undefined
      ? node === this.#parts.self
      : this.#tick - follower.heardAtTick < withinTicks;
  }

  /** Treats a follower as silent from now on, because its connection has closed. */
  noteDisconnect(node: NodeId): void {
    const follower = this.#followers.get(node);
    if (follower !== undefined) {
      follower.heardAtTick = Math.min(follower.heardAtTick, this.#tick - keeperTicks.silence);
    }
  }

  /** Whether the node answers and may vote. */
  isAvailable(node: NodeId, withinTicks?: number): boolean {
    return this.isHeard(node, withinTicks) && this.#followers.get(node)?.restore?.isPending !== true;
  }

  /** Advances the clock. Returns false if the leader must step down: it has lost its majority, or it has been removed. */
  tick(): boolean {
    this.#tick += 1;
    const { disk, self } = this.#parts;
    if (!disk.keepers.includes(self) && disk.folded >= this.#changeIndex) return false;
    return isMajority(disk.keepers, (node) => this.isAvailable(node, 2 * keeperTicks.silence));
  }

  receiveReply(from: NodeId, word: RaftMessageOf<'stored' | 'behind' | 'copied'>): void {
    const follower = this.#followers.get(from);
    if (follower === undefined) return;
    this.#trackRestore(follower, word);
    const { lastIndex } = this.#parts.disk;
    const { copy } = follower;
    follower.heardAtTick = this.#tick;
    // A duplicate reply must not trigger a send, or every retransmitted packet would double the traffic permanently.
    if (word.kind === 'stored') {
      follower.commitMs = word.commitMs;
      if (word.index <= follower.stored || word.index > lastIndex) return;
      Object.assign(follower, { after: word.index, stored: word.index, copy: undefined });
      // Keep the followers ordered by their latest confirmation.
      this.#followers.delete(from);
      this.#followers.set(from, follower);
      if (word.index < follower.sentIndex) {
        follower.sentAtTick = this.#tick;
        return;
      }
    } else if (word.kind === 'copied') {
      if (copy?.at.index !== word.at.index || copy.from === word.to) return;
      copy.from = word.to;
    } else {
      const after = word.index ?? -1;
      if (copy !== undefined || after >= follower.after) return;
      Object.assign(follower, { after, stored: Math.min(follower.stored, after - 1), isFarBehind: true });
    }
    follower.isAwaited = false;
  }

  #trackRestore(follower: Follower, word: RaftMessageOf<'stored' | 'behind' | 'copied'>): void {
    const { restore } = follower;
    if (word.restored !== undefined && word.restored !== restore?.id) {
      follower.restore = { id: word.restored, index: this.append([]), isPending: true };
      Object.assign(follower, {
        after: follower.restore.index,
        stored: -1,
        copy: undefined,
        isAwaited: false,
      });
    } else if (restore !== undefined && word.restored === undefined && word.kind === 'stored') {
      restore.isPending &&= word.index < restore.index;
    }
  }

  /** Advances the commit index. Entries of earlier terms are committed only together with one of the current term. */
  countStored(): void {
    const { disk, self } = this.#parts;
    const stored = disk.keepers.map((node) =>
      node === self ? disk.lastIndex : countedIndex(this.#followers.get(node)!),
    );
    const atMajority = stored.sort((a, b) => b - a)[Math.floor(stored.length / 2)]!;
    if (atMajority >= this.#firstIndex) this.committed = Math.max(this.committed, atMajority);
  }

  /** Makes at most one membership change toward the planned group. */
  regroup(known: MembershipFacts): void {
    if (this.committed < this.#changeIndex) return;
    const { keepers } = this.#parts.disk;
    const facts = this.#describeKeepers(known);
    const { add, remove } = planKeepers(facts);
    // A new leader first waits to learn which followers are there.
    const knowsFollowers =
      this.#tick >= keeperTicks.heartbeat ||
      keepers.every((node) => this.#followers.get(node)?.stored !== -1 || known.hasLeft(node));
    // Leaving nodes are released once no keeper has to be removed. A node that has already left is released at once.
    const mayReleaseAll = knowsFollowers && remove === undefined;
    this.released = facts.leaving.filter((node) => mayReleaseAll || known.hasLeft(node));
    if (this.#learner !== undefined && this.#learner !== add) this.#followers.delete(this.#learner);
    this.#learner = add;
    if (remove !== undefined) {
      this.#followers.delete(remove);
      this.#removedAtTick.set(remove, this.#tick);
      this.#changeIndex = this.append([], keepers.toSpliced(keepers.indexOf(remove), 1));
    }
    if (add === undefined) return;
    const learner = this.#followers.get(add) ?? this.#follow(add);
    if (countedIndex(learner) < this.#parts.disk.folded) return;
    this.#learner = undefined;
    this.#changeIndex = this.append([], [...keepers, add]);
  }

  #describeKeepers({
    candidates,
    isRemoved,
    isRetiring,
    isLeaving,
    hasLeft,
    zoneOf,
  }: MembershipFacts): KeeperFacts {
    const { disk, self } = this.#parts;
    const keepers = disk.keepers.toSorted((a, b) => Number(a === self) - Number(b === self));
    // A follower that has not answered in this term may be down, or may have been restored.
    const isConfirmed = (node: NodeId) =>
      node === self || (this.isAvailable(node) && this.#followers.get(node)!.stored >= 0);
    const spare = candidates.filter(
      (node) => !keepers.includes(node) && !isRemoved(node) && !isLeaving(node),
    );
    const steady = spare.filter(
      (node) => this.#tick - (this.#removedAtTick.get(node) ?? -Infinity) > flappingTicks,
    );
    // In a group of even size, the substitute has joined already. After a shutdown, a return is cheaper than a copy.
    const hasSubstitute = steady.length > 0 || keepers.length % 2 === 0;
    const gone = keepers.filter(
      (node) => !this.isHeard(node, keeperTicks[hasSubstitute && !isLeaving(node) ? 'replace' : 'gone']),
    );
    return {
      keepers,
      // A node that was removed recently must not return for the sake of its zone.
      zoneOf: (node) => (spare.includes(node) && !steady.includes(node) ? undefined : zoneOf?.(node)),
      silent: keepers.filter((node) => !isConfirmed(node) || (isLeaving(node) && hasLeft(node))),
      gone,
      removed: keepers.filter((node) => node !== self && isRemoved(node)),
      retiring: keepers.filter(isRetiring),
      leaving: keepers.filter(isLeaving),
      spare: [...new Set([...steady, ...spare])],
    };
  }

  /**
   * Replicates to the followers, with one batch of packets in flight to each follower. The fastest majority gets
   * each entry immediately. The other followers get it once per tick, or as soon as the commit is overdue.
   */
  send(isOverdue = false): void {
    const { lastIndex, keepers } = this.#parts.disk;
    const spare = [...this.#followers]
      .filter(([node]) => keepers.includes(node))
      .map(([, follower]) => follower)
      .sort((a, b) => b.stored - a.stored)
      .slice(Math.floor(keepers.length / 2));
    for (const [node, follower] of this.#followers) {
      const idleTicks = this.#tick - follower.sentAtTick;
      if (idleTicks === 0 && spare.includes(follower) && !follower.isFarBehind && !isOverdue) continue;
      const isUntold = follower.sentCommitted < this.committed && idleTicks > 0;
      const isDue = follower.isAwaited
        ? idleTicks >= keeperTicks.resend
        : follower.stored < lastIndex || isUntold || idleTicks >= keeperTicks.heartbeat;
      if (isDue) this.#sendTo(node, follower);
    }
  }

  #sendTo(node: NodeId, follower: Follower): void {
    const { disk, effects, group } = this.#parts;
    const { term, dropped, keepers } = disk.state;
    const { committed } = this;
    // A retransmission is a single packet, because the link may be slow rather than lossy.
    let packetCount = follower.isAwaited ? 1 : inFlightMax;
    follower.sentAtTick = this.#tick;
    follower.sentIndex = follower.after;
    follower.isAwaited = follower.stored < disk.lastIndex;
    follower.sentCommitted = committed;
    if (!this.isHeard(node)) {
      // An unresponsive follower gets only an empty probe.
      Object.assign(follower, { after: disk.lastIndex, sentIndex: disk.lastIndex, copy: undefined });
    } else if (follower.after < dropped.index) {
      follower.isFarBehind = true;
      follower.copy ??= { at: disk.positionAt(disk.folded), keepers, from: '' };
      const { rows, to } = disk.readPage(follower.copy.from);
      const page = { ...follower.copy, keepers: [...follower.copy.keepers], to };
      return effects.send(node, { kind: 'copy', group, term, ...page }, [writeEntry(term, rows)]);
    }
    const { restore } = follower;
    const readmit =
      restore?.isPending && committed >= restore.index ? { id: restore.id, index: restore.index } : undefined;
    do {
      const after = disk.positionAt(follower.sentIndex);
      const entries = this.#readPacket(after.index);
      follower.sentIndex += entries.length;
      follower.isFarBehind = follower.sentIndex < disk.lastIndex;
      effects.send(node, { kind: 'append', group, term, after, committed, readmit }, entries);
    } while (follower.isFarBehind && --packetCount > 0);
  }

  /** Returns as many of the entries that follow `after` as fit in a packet. */
  #readPacket(after: number): readonly string[] {
    const { disk } = this.#parts;
    const entries: string[] = [];
    for (let index = after + 1, length = 0; index <= disk.lastIndex; index++) {
      const entry = disk.entryAt(index);
      length += entry.length + 1;
      if (entries.length > 0 && length > 2 * packetLength) break;
      entries.push(entry);
    }
    return entries;
  }

  #follow(node: NodeId): Follower {
    const follower = {
      after: this.#parts.disk.lastIndex,
      stored: -1,
      copy: undefined,
      isAwaited: false,
      sentIndex: 0,
      isFarBehind: false,
      sentAtTick: this.#tick,
      heardAtTick: this.#tick,
      sentCommitted: 0,
    };
    this.#followers.set(node, follower);
    return follower;
  }
}

/** The last index of a follower that counts toward a majority. */
function countedIndex({ stored, restore }: Follower): number {
  return restore?.isPending === true ? -1 : stored;
}
