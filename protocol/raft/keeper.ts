/**
 * One Raft member: it follows the leader and stands for election when there is none. Log entries are row changes.
 * @see Ongaro 2014, Consensus: Bridging Theory and Practice, §3.4 to §3.6, §4.2.3 and §9.6
 */
import type { NodeId } from '../brand.ts';
import { isMajority } from './choose-keepers.ts';
import { isEntry, rowsOfEntry, termOfEntry } from './entry.ts';
import { isAsUpToDate } from './keeper-disk.ts';
import { electionChance, keeperTicks, Leadership } from './leadership.ts';
import type { KeeperParts, LogMember, TermMessage } from './log-port.ts';
import type { RaftMessageOf } from './messages.ts';

export class Keeper implements LogMember {
  readonly #parts: KeeperParts;
  #committed: number;
  #silentTicks = 0;
  #election: { readonly isTrial: boolean; readonly votes: Set<NodeId> } | undefined;
  /** Ticks to wait for a running election. The wait grows after each failed election, to suit slow networks. */
  #waitTicks = 0;
  #electionCount = 0;
  #hasPageThisTurn = false;
  leader: NodeId | undefined;
  leadership: Leadership | undefined;

  constructor(parts: KeeperParts) {
    this.#parts = parts;
    this.#committed = parts.disk.folded;
  }

  get committed(): number {
    return this.leadership?.committed ?? this.#committed;
  }

  get #head() {
    return { group: this.#parts.group, term: this.#parts.disk.state.term };
  }

  get #reply() {
    return { ...this.#head, restored: this.#parts.disk.restored };
  }

  /** `chance` is uniform in [0, 1). */
  tick(chance: number): void {
    if (this.leadership !== undefined) {
      const isSlow = this.leadership.hasSlowDisk;
      // The followers elect one of their own before this node stands again.
      if (isSlow) this.#waitTicks = 3 * keeperTicks.silence;
      if (!this.leadership.tick() || isSlow) this.#stepDown();
      return;
    }
    const { disk, self } = this.#parts;
    if (++this.#silentTicks >= keeperTicks.silence) this.leader = undefined;
    if (this.leader !== undefined || --this.#waitTicks > 0) return;
    // A node whose removal is not committed yet may be the only one that can win (Ongaro §4.2.2).
    const isMember = disk.keepers.includes(self) || disk.state.keepers.includes(self);
    const mayStand = isMember && disk.hasCopy && disk.restored === undefined;
    if (mayStand && (chance < electionChance || disk.keepers.length === 1)) this.#startElection(true);
  }

  endTurn(): void {
    this.#hasPageThisTurn = false;
  }

  receive(from: NodeId, word: TermMessage, lines: readonly string[]): void {
    const { disk, effects } = this.#parts;
    // While the leader is alive, ignore candidates and higher terms from nodes outside the group.
    const isStranger = word.term > disk.state.term && !disk.keepers.includes(from) && word.kind !== 'behind';
    if (this.leader !== undefined && (word.kind === 'elect' || isStranger)) return;
    if (!lines.every(isEntry)) return;
    if (word.term > disk.state.term) {
      disk.saveVote(word.term, undefined);
      this.#stepDown();
    }
    if (word.kind === 'elect') return this.#vote(from, word);
    const isFromLeader = word.kind === 'append' || word.kind === 'copy';
    if (word.term < disk.state.term) {
      if (isFromLeader) effects.send(from, { kind: 'behind', ...this.#reply, index: disk.lastIndex });
      return;
    }
    if (word.kind === 'vote') return this.#countVote(from, word);
    if (!isFromLeader) return this.leadership?.receiveReply(from, word);
    if ((this.leader ?? from) !== from) return;
    this.leader = from;
    this.#election = undefined;
    this.#silentTicks = 0;
    this.#electionCount = 0;
    this.#waitTicks = 0;
    if (word.kind === 'append') this.#append(from, word, lines);
    else this.#copy(from, word, lines[0] ?? '');
  }

  #startElection(isTrial: boolean): void {
    const { disk, effects, self } = this.#parts;
    if (!isTrial) {
      disk.saveVote(disk.state.term + 1, self);
      this.#electionCount += 1;
    }
    this.#election = { isTrial, votes: new Set() };
    this.#delayElection();
    const { last } = disk;
    for (const node of disk.keepers) {
      if (node !== self) effects.send(node, { kind: 'elect', ...this.#head, last, isTrial });
    }
    this.#countVote(self, { isTrial, isGranted: true });
  }

  #delayElection(): void {
    this.#waitTicks = Math.min(keeperTicks.silence, keeperTicks.resend * (1 + this.#electionCount));
  }

  /** Raft's election restriction: vote only for a candidate whose log is at least as up to date as this node's. */
  #vote(from: NodeId, { term, last, isTrial }: RaftMessageOf<'elect'>): void {
    const { disk, effects } = this.#parts;
    const isUpToDate = disk.restored === undefined && isAsUpToDate(last, disk.last);
    const isFree = isTrial || (disk.state.votedFor ?? from) === from;
    const isGranted = term === disk.state.term && isUpToDate && isFree;
    if (isGranted) this.#delayElection();
    if (isGranted && !isTrial) disk.saveVote(term, from);
    effects.send(from, { kind: 'vote', ...this.#head, isTrial, isGranted });
  }

  #countVote(from: NodeId, { isTrial, isGranted }: { isTrial: boolean; isGranted: boolean }): void {
    if (!isGranted || this.#election?.isTrial !== isTrial) return;
    const votes = this.#election.votes.add(from);
    if (!isMajority(this.#parts.disk.keepers, (node) => votes.has(node))) return;
    if (isTrial) return this.#startElection(false);
    this.#election = undefined;
    this.leader = this.#parts.self;
    this.leadership = new Leadership(this.#parts, this.#committed);
  }

  #stepDown(): void {
    this.#committed = this.committed;
    this.leader = undefined;
    this.leadership = undefined;
    this.#election = undefined;
  }

  #append(
    from: NodeId,
    { after, committed, readmit }: RaftMessageOf<'append'>,
    entries: readonly string[],
  ): void {
    const { disk, effects } = this.#parts;
    if (disk.state.copiedTo !== undefined) return effects.send(from, { kind: 'behind', ...this.#reply });
    if (!disk.has(after)) {
      return effects.send(from, { kind: 'behind', ...this.#reply, index: this.#committed });
    }
    let { index } = after;
    for (const entry of entries) {
      if (disk.has({ index: ++index, term: termOfEntry(entry) })) continue;
      disk.cutAfter(index - 1);
      disk.append(entry);
    }
    this.#committed = Math.min(disk.lastIndex, Math.max(this.#committed, Math.min(committed, index)));
    if (readmit !== undefined && readmit.id === disk.restored && index >= readmit.index) {
      // The node may have voted in this term before it lost its state.
      disk.saveVote(disk.state.term, from);
      disk.restored = undefined;
    }
    effects.send(from, { kind: 'stored', ...this.#reply, index, commitMs: this.#parts.commitMs?.() });
  }

  #copy(from: NodeId, page: RaftMessageOf<'copy'>, entry: string): void {
    const { disk, effects } = this.#parts;
    const { at } = page;
    const isWhole = () => disk.state.copiedTo === undefined && disk.has(at);
    const wanted = () => (disk.folded === at.index ? (disk.state.copiedTo ?? '') : '');
    // Never install an older snapshot. This keeper's vote protects all entries up to the snapshot that it has begun.
    if (!isWhole() && at.index < disk.folded) return;
    if (!isWhole() && page.from === wanted() && !this.#hasPageThisTurn) {
      this.#hasPageThisTurn = true;
      disk.writePage(page, rowsOfEntry(entry));
      this.#committed = at.index;
    }
    if (isWhole()) effects.send(from, { kind: 'stored', ...this.#reply, index: at.index });
    else effects.send(from, { kind: 'copied', ...this.#reply, at, to: wanted() });
  }
}
