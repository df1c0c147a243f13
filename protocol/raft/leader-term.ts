/** What a node does while it leads its group: it runs the service, batches its changes, and hands the rows over. */
import type { NodeId } from '../brand.ts';
import { type ReplicatedRow, writeEntry } from './entry.ts';
import { withAbsorbed } from './group-finder.ts';
import { controlKeys } from './keeper-disk.ts';
import { LeaderRows } from './leader-rows.ts';
import { keeperTicks } from './leadership.ts';
import type { KeeperParts, LogLeader, MembershipFacts } from './log-port.ts';
import type { KeeperEffects, KeeperGroup, KeeperPacket, RaftMessageOf } from './messages.ts';

export type Gathering = Pick<RaftMessageOf<'migration'>, 'state' | 'problem'>;

/** The application service that runs on the leader for one term. */
export interface ReplicatedService {
  /** Loads the next batch of rows. Returns true once loading is complete. */
  load(atMs: number): boolean;
  hear(from: NodeId, packet: KeeperPacket, atMs: number): void;
  tick(atMs: number): void;
  forgetNode(node: NodeId): void;
  /** Imports rows from another group that is merging into this one. Returns false if they must be sent again later. */
  adopt(rows: readonly ReplicatedRow[], atMs: number): boolean;
  /** Brings back the data that it keeps in other logs, before the rows move. Returns nothing once all is here. */
  gather?(): Gathering | undefined;
  /** Writes pending changes into the open log entry before it is appended. */
  beforeSeal(atMs: number): void;
  /** Sends the responses whose entries have been committed. */
  endTurn(): void;
}

export interface ReplicatedServiceParts {
  readonly rows: LeaderRows;
  readonly effects: KeeperEffects;
  readonly keepers: () => readonly NodeId[];
  readonly nameOf: (keeper: NodeId) => string;
  readonly isHeard: (keeper: NodeId) => boolean;
  readonly isTrusted: (node: NodeId) => boolean;
}

/** A group whose merge has stalled for 30 s serves again, because its target may be gone or may wait for this group. */
const stalledMergeTicks = 150;

/**
 * After a commit, the next entry waits this long for the clients that were just answered to ask again. Otherwise they
 * split into small groups, each with its own entry and fsyncs. With empty tasks, 8 ms gained little more.
 */
const gatherMs = 3;
/** A commit on a LAN takes 1 to 3 ms. A longer wait usually means that a follower is busy applying entries. */
const overdueMs = 8;

export class LeaderTerm<Service extends ReplicatedService> {
  readonly #parts: KeeperParts;
  readonly #service: Service;
  readonly leadership: LogLeader;
  readonly rows: LeaderRows;
  #tick = 0;
  /** While the next entry waits: how many more requests it expects, and since when. */
  #gather: { count: number; readonly sinceMs: number } | undefined;
  /** The index of the last entry appended at the end of a turn. */
  #sealed = 0;
  /** When that entry's commit becomes overdue. */
  #overdueAtMs: number | undefined;
  /** When the merge began or last made progress. */
  #movedAtTick = 0;
  /** During a merge: the target group, the entry that must be applied first, and the next key to transfer. */
  #move: { readonly group: KeeperGroup; readonly index: number; from: string } | undefined;
  /** The entry that stopped the service for a migration. */
  #stopIndex: number;
  isLoaded = false;
  isOpen = false;
  /** Whether the service has stopped, for a merge or a migration. */
  isMoving: boolean;
  /** Whether the rows are moving between Raft and the work store. It never times out, since the copy may be complete. */
  isMigrating: boolean;

  constructor(parts: KeeperParts, leadership: LogLeader, createService: (rows: LeaderRows) => Service) {
    this.#parts = parts;
    this.leadership = leadership;
    this.rows = new LeaderRows(parts.disk, leadership);
    this.#service = createService(this.rows);
    this.isMoving = this.rows.get(controlKeys.moving) === parts.group;
    this.isMigrating = this.rows.get(controlKeys.migrating) === parts.group;
    this.#stopIndex = parts.disk.lastIndex;
  }

  /** The service, if it accepts requests. */
  get service(): Service | undefined {
    return this.isOpen && !this.isMoving ? this.#service : undefined;
  }

  /** Whether a migration has stopped the service, and all its changes are in the applied rows. */
  get isReadyToMigrate(): boolean {
    return this.isMigrating && this.#parts.disk.folded >= this.#stopIndex;
  }

  /** When a turn must end at the latest: the next entry is waiting for more requests, or the last one for its commit. */
  get wakeAtMs(): number | undefined {
    return this.#gather === undefined ? this.#overdueAtMs : this.#gather.sinceMs + gatherMs;
  }

  countRequests(count: number): void {
    if (this.#gather !== undefined) this.#gather.count -= count;
  }

  tick(atMs: number): void {
    this.#tick += 1;
    this.service?.tick(atMs);
    if (this.isMoving && !this.isMigrating && this.#tick - this.#movedAtTick > stalledMergeTicks) {
      this.resume();
    }
  }

  endTurn(facts: MembershipFacts | undefined, atMs: number): void {
    const { leadership, rows } = this;
    const { disk } = this.#parts;
    this.isLoaded ||= this.#service.load(atMs);
    leadership.countStored?.();
    this.#updateGathering(rows.release(), atMs);
    // Changes made while an entry is replicating are batched into the next one, which needs one fsync per keeper.
    if ((leadership.committed >= this.#sealed && this.#gather === undefined) || this.isMoving) {
      this.service?.beforeSeal(atMs);
      rows.seal();
      this.#sealed = disk.lastIndex;
      this.#overdueAtMs = atMs + overdueMs;
      leadership.countStored?.();
    }
    rows.release();
    this.#service.endTurn();
    // A group that is merging into another needs no more members.
    if (facts !== undefined) leadership.regroup?.(this.isMoving ? { ...facts, candidates: [] } : facts);
    if (leadership.committed >= this.#sealed) this.#overdueAtMs = undefined;
    const isOverdue = this.#overdueAtMs !== undefined && atMs >= this.#overdueAtMs;
    if (isOverdue) this.#overdueAtMs = undefined;
    leadership.send(isOverdue);
    // A new group adds its keepers before it accepts any request.
    const isGathered = leadership.isSettled || this.#tick > 2 * keeperTicks.silence;
    this.isOpen ||= this.isLoaded && (isGathered || disk.state.term > 1);
  }

  /** Stops the service in order to transfer the rows to `group`. */
  mergeInto(group: KeeperGroup, atMs: number): void {
    this.#stop(atMs);
    const known = this.#move?.group.id === group.id ? this.#move : undefined;
    this.#move = { index: this.#parts.disk.lastIndex + 1, from: '', ...known, group };
  }

  /** Stops the service in order to move the rows to the other kind of log. */
  migrate(atMs: number): void {
    if (this.isMigrating) return;
    this.#stop(atMs);
    this.isMigrating = true;
    this.rows.set(controlKeys.migrating, this.#parts.group);
    this.#stopIndex = this.#parts.disk.lastIndex + 1;
  }

  resume(): void {
    this.rows.set(controlKeys.moving, undefined);
    if (this.isMigrating) this.rows.set(controlKeys.migrating, undefined);
    this.isMoving = false;
    this.isMigrating = false;
    this.#move = undefined;
  }

  /** During a merge, sends the next rows to the other group's leader. */
  sendRows(own: KeeperGroup): void {
    const { disk, effects } = this.#parts;
    const move = this.#move;
    if (move?.group.leader === undefined || disk.folded < move.index) return;
    const { rows, to } = disk.readPage(move.from);
    const word = { kind: 'adopt', group: move.group.id, groups: withAbsorbed(own), to } as const;
    effects.send(move.group.leader, word, [writeEntry(0, rows)]);
  }

  /** Handles the other leader's confirmation of some rows. After the last ones, returns the group to join. */
  continueMerge(own: KeeperGroup, { group, to }: RaftMessageOf<'adopted'>): KeeperGroup | undefined {
    const move = this.#move;
    if (move?.group.id !== group) return undefined;
    if (to === '') return { ...move.group, absorbed: withAbsorbed(move.group, withAbsorbed(own)) };
    if (to <= move.from) return undefined;
    move.from = to;
    this.#movedAtTick = this.#tick;
    this.sendRows(own);
    return undefined;
  }

  #updateGathering(answeredCount: number, atMs: number): void {
    if (answeredCount > 0) this.#gather = { count: answeredCount, sinceMs: atMs };
    if (this.#gather === undefined) return;
    // The clock may have been set back.
    if (this.#gather.count <= 0 || Math.abs(atMs - this.#gather.sinceMs) >= gatherMs) {
      this.#gather = undefined;
    }
  }

  #stop(atMs: number): void {
    this.service?.beforeSeal(atMs);
    if (!this.isMoving) this.#movedAtTick = this.#tick;
    this.isMoving = true;
    this.rows.set(controlKeys.moving, this.#parts.group);
  }
}
