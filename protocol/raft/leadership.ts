/**
 * The leader's side of one term: brings each keeper up to its own entries, finds what a majority has, and replaces
 * keepers that are gone.
 * @see Ongaro 2014, Consensus: Bridging Theory and Practice, §3.5, §3.6 and §4.1
 */
import type { NodeId } from '../brand.ts';
import { isMajority, planKeepers } from './choose-keepers.ts';
import { type KeptRow, writeEntry } from './entry.ts';
import type { KeeperDisk } from './keeper-disk.ts';
import { type EntryPosition, type KeeperEffects, type KeeperWordOf, packetLength } from './messages.ts';

export interface KeeperParts {
  readonly self: NodeId;
  readonly group: string;
  readonly disk: KeeperDisk;
  readonly effects: KeeperEffects;
}

/** Waiting is counted in ticks: a process that stood still does not take the others for dead. */
export const keeperTickMs = 200;
/** Judgement: a second between signs of life, and four before a leader is doubted; a killed one is missed at once. */
export const keeperTicks = { heartbeat: 5, resend: 3, silence: 20, gone: 300 } as const;

interface Follower {
  /** Entries are sent after this one. */
  after: number;
  /** The last entry that this keeper has confirmed as stored. */
  stored: number;
  copy: { readonly at: EntryPosition; readonly keepers: readonly NodeId[]; from: string } | undefined;
  isAwaited: boolean;
  /** The last packet could not hold all that it lacks. */
  isFarBehind: boolean;
  sentAtTick: number;
  heardAtTick: number;
  toldCommitted: number;
}

export class Leadership {
  readonly #parts: KeeperParts;
  readonly #followers = new Map<NodeId, Follower>();
  readonly #firstIndex: number;
  /** The latest change of keepers; the next waits until it is committed. */
  #changeIndex: number;
  /** A node that gets the rows before it counts as a keeper. */
  #learner: NodeId | undefined;
  #tick = 0;
  committed: number;

  constructor(parts: KeeperParts, committed: number) {
    this.#parts = parts;
    this.committed = committed;
    for (const node of parts.disk.keepers) if (node !== parts.self) this.#follow(node);
    this.#firstIndex = this.append([]);
    this.#changeIndex = this.#firstIndex;
  }

  /** Whether the keepers are as they should be, as of the last {@link regroup}. */
  get isSettled(): boolean {
    return this.#learner === undefined && this.committed >= this.#changeIndex;
  }

  /** Answers with the entry's index. */
  append(rows: Iterable<KeptRow>, keepers?: readonly NodeId[]): number {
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

  /** False when no majority answers any more. */
  tick(): boolean {
    this.#tick += 1;
    return isMajority(this.#parts.disk.keepers, (node) => this.isHeard(node, 2 * keeperTicks.silence));
  }

  hear(from: NodeId, word: KeeperWordOf<'stored' | 'behind' | 'copied'>): void {
    const follower = this.#followers.get(from);
    if (follower === undefined) return;
    const { lastIndex } = this.#parts.disk;
    const { copy } = follower;
    follower.heardAtTick = this.#tick;
    // A repeated answer sends nothing again: else each packet that was sent twice would stay doubled for good.
    if (word.kind === 'stored') {
      if (word.index <= follower.stored || word.index > lastIndex) return;
      Object.assign(follower, { after: word.index, stored: word.index, copy: undefined });
      // Followers stand in the order of their confirmations.
      this.#followers.delete(from);
      this.#followers.set(from, follower);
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

  /** An entry of an earlier term counts only together with one of this term. */
  countStored(): void {
    const { disk, self } = this.#parts;
    const stored = disk.keepers.map((node) =>
      node === self ? disk.lastIndex : this.#followers.get(node)!.stored,
    );
    const atMajority = stored.sort((a, b) => b - a)[Math.floor(stored.length / 2)]!;
    if (atMajority >= this.#firstIndex) this.committed = Math.max(this.committed, atMajority);
  }

  /** Take one step towards the keepers that there should be. `candidates` answered lately, best first. */
  regroup(candidates: readonly NodeId[], isRemoved: (node: NodeId) => boolean): void {
    if (this.committed < this.#changeIndex) return;
    const { keepers } = this.#parts.disk;
    const { add, remove } = planKeepers({
      keepers,
      gone: keepers.filter((node) => !this.isHeard(node, keeperTicks.gone)),
      removed: keepers.filter((node) => node !== this.#parts.self && isRemoved(node)),
      spare: candidates.filter((node) => !keepers.includes(node) && !isRemoved(node)),
    });
    if (this.#learner !== undefined && this.#learner !== add) this.#followers.delete(this.#learner);
    this.#learner = add;
    if (remove !== undefined) {
      this.#followers.delete(remove);
      this.#changeIndex = this.append([], keepers.toSpliced(keepers.indexOf(remove), 1));
    }
    if (add === undefined) return;
    const learner = this.#followers.get(add) ?? this.#follow(add);
    if (learner.stored < this.#parts.disk.folded) return;
    this.#learner = undefined;
    this.#changeIndex = this.append([], [...keepers, add]);
  }

  /**
   * One packet at a time is on its way to each: what comes meanwhile leaves together. The quickest that make a majority get
   * each entry at once, the others once in a tick. So a quick one that stalls costs a tick, and is overtaken.
   */
  send(): void {
    const { lastIndex, keepers } = this.#parts.disk;
    const spare = [...this.#followers]
      .filter(([node]) => keepers.includes(node))
      .map(([, follower]) => follower)
      .sort((a, b) => b.stored - a.stored)
      .slice(Math.floor(keepers.length / 2));
    for (const [node, follower] of this.#followers) {
      const idleTicks = this.#tick - follower.sentAtTick;
      if (idleTicks === 0 && spare.includes(follower) && !follower.isFarBehind) continue;
      const isUntold = follower.toldCommitted < this.committed && idleTicks > 0;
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
    follower.sentAtTick = this.#tick;
    follower.isAwaited = follower.stored < disk.lastIndex;
    follower.toldCommitted = committed;
    if (!this.isHeard(node)) {
      // Who is silent is only asked where it stands.
      Object.assign(follower, { after: disk.lastIndex, copy: undefined });
    } else if (follower.after < dropped.index) {
      follower.isFarBehind = true;
      follower.copy ??= { at: disk.positionAt(disk.folded), keepers, from: '' };
      const { rows, to } = disk.readPage(follower.copy.from);
      const page = { ...follower.copy, keepers: [...follower.copy.keepers], to };
      return effects.send(node, { kind: 'copy', group, term, ...page }, [writeEntry(term, rows)]);
    }
    const entries: string[] = [];
    for (let index = follower.after + 1, length = 0; index <= disk.lastIndex; index++) {
      const entry = disk.entryAt(index);
      length += entry.length + 1;
      if (entries.length > 0 && length > 2 * packetLength) break;
      entries.push(entry);
    }
    follower.isFarBehind = follower.after + entries.length < disk.lastIndex;
    effects.send(
      node,
      { kind: 'append', group, term, after: disk.positionAt(follower.after), committed },
      entries,
    );
  }

  #follow(node: NodeId): Follower {
    const follower = {
      after: this.#parts.disk.lastIndex,
      stored: -1,
      copy: undefined,
      isAwaited: false,
      isFarBehind: false,
      sentAtTick: this.#tick,
      heardAtTick: this.#tick,
      toldCommitted: 0,
    };
    this.#followers.set(node, follower);
    return follower;
  }
}
