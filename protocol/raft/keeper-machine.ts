/**
 * A node's role in Raft replication. It discovers or bootstraps the mesh's group, replicates and votes when chosen as a
 * keeper, and runs the application service while it is the leader. If partitions of a mesh each bootstrapped a group,
 * the groups merge when they meet: the younger one stops and transfers its rows to the older.
 */
import type { NodeId } from '../brand.ts';
import type { Machine } from '../machine.ts';
import { isMajority, keepersMax } from './choose-keepers.ts';
import { type ReplicatedRow, rowsOfEntry, writeEntry } from './entry.ts';
import { createdAtMs, createGroupId, GroupFinder, type GroupFinderInit, outranks } from './group-finder.ts';
import { Keeper } from './keeper.ts';
import { isAsUpToDate, KeeperDisk, keeperBuckets, type StoreReader } from './keeper-disk.ts';
import { LeaderRows } from './leader-rows.ts';
import { keeperTicks, type Leadership } from './leadership.ts';
import {
  type KeeperEffect,
  KeeperEffects,
  type KeeperGroup,
  type KeeperPacket,
  type RaftMessageOf,
} from './messages.ts';

export type KeeperInput = { readonly atMs: number } & (
  | ({ readonly type: 'packet-received'; readonly from: NodeId } & KeeperPacket)
  /** Sent every `keeperTickMs`. `isWanted` is true if a local request is waiting for a leader. */
  | { readonly type: 'ticked'; readonly chance: number; readonly isWanted: boolean }
  | { readonly type: 'peer-up' | 'peer-down'; readonly node: NodeId }
  /** Disaster recovery: the operator abandons the other keepers, and this node continues with its own data. */
  | { readonly type: 'recovery-ordered' }
  /** The node is shutting down cleanly. It should wait for {@link KeeperMachine.mayLeave}. */
  | { readonly type: 'leaving' }
  /** The last input before each commit of the store. */
  | { readonly type: 'turn-ended' }
);

/** The application service that runs on the Raft leader for one term. */
export interface ReplicatedService {
  /** Loads the next batch of rows. Returns true once loading is complete. */
  load(atMs: number): boolean;
  hear(from: NodeId, packet: KeeperPacket, atMs: number): void;
  tick(atMs: number): void;
  forgetNode(node: NodeId): void;
  /** Imports rows from another group that is merging into this one. */
  adopt(rows: readonly ReplicatedRow[], atMs: number): void;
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

export interface KeeperMachineInit<Service> extends GroupFinderInit {
  readonly createService: (parts: ReplicatedServiceParts) => Service;
  /** Whether an operator has removed the node from the mesh. */
  readonly isRemoved: (node: NodeId) => boolean;
  /** Size of the applied log retained for lagging followers, in characters. @default 32 Mi */
  readonly foldedLengthMax?: number | undefined;
}

interface Admin<Service> {
  readonly leadership: Leadership;
  readonly rows: LeaderRows;
  readonly service: Service;
  readonly sinceTick: number;
  /** The index of the last entry appended at the end of a turn. */
  sealed: number;
  isLoaded: boolean;
  isOpen: boolean;
  isMoving: boolean;
  /** When the merge began or last made progress. */
  movedAtTick: number;
  /** During a merge: the target group, the entry that must be applied first, and the next key to transfer. */
  move?: { readonly group: KeeperGroup; readonly index: number; from: string };
}

/** The row that holds this group's id once it has stopped in order to merge into another. */
const movingKey = 'moving';
const askAroundTicks = 25;
/** A group whose merge has stalled for 30 s serves again, because its target may be gone or may wait for this group. */
const stalledMergeTicks = 150;
const absorbedMax = 64;
const outsidersMax = 8;
const recoveriesMax = 8;
/** How long a restored node that was the only keeper listens for a group that has grown since the backup. */
const restoredAloneTicks = 40;
/**
 * An abandoned keeper that returns within this time of a recovery merges its additional tasks. Later they could be tasks
 * that have run and expired since, so they are only archived.
 */
const lateMergeMs = 24 * 3_600_000;

/**
 * A change of group. `found` starts a new group from the local rows. `recover` does the same and abandons the old group.
 * `hand-over` starts a group whose only purpose is to merge the local rows into `into`. `join` drops the local rows.
 */
type GroupChange =
  | { readonly kind: 'found' | 'recover' }
  | { readonly kind: 'join' | 'hand-over'; readonly into: KeeperGroup };

export class KeeperMachine<Service extends ReplicatedService> implements Machine<KeeperInput, KeeperEffect> {
  readonly #init: KeeperMachineInit<Service>;
  readonly #effects = new KeeperEffects();
  readonly #finder: GroupFinder;
  readonly disk: KeeperDisk;
  /** Nodes that claim to lead another group, and that the setting `keepers` does not name. No merge is possible. */
  readonly outsiders = new Set<NodeId>();
  #keeper: Keeper | undefined;
  #admin: Admin<Service> | undefined;
  #tick = 0;
  #foldedAtTick = 0;
  #metAtTick = -1;
  #candidates: readonly NodeId[] = [];
  /** A pending switch to another group. It rewrites rows, so it waits for the end of the turn. */
  #next: GroupChange | undefined;
  /** Whether another node has reported that this group has keepers besides this node. */
  #hasOtherKeepers = false;

  constructor(store: StoreReader, init: KeeperMachineInit<Service>) {
    this.#init = init;
    this.#finder = new GroupFinder(store, this.#effects, init);
    this.disk = new KeeperDisk(store, this.#effects, init.foldedLengthMax);
    // A restored node must not announce the leader from the time of its backup.
    if (this.group !== undefined)
      this.#enter(this.disk.restored === undefined ? this.group : { ...this.group, leader: undefined });
  }

  /** The Raft group as last reported by its leader. */
  get group(): KeeperGroup | undefined {
    return this.#finder.group;
  }

  /** The application service, if this node is the leader and is accepting requests. */
  get service(): Service | undefined {
    return this.#admin?.isOpen === true && !this.#admin.isMoving ? this.#admin.service : undefined;
  }

  /** Whether the service is still loading and needs another turn immediately. */
  get isLoading(): boolean {
    return this.#admin?.isLoaded === false;
  }

  /** Whether the node's Raft messages count. Members stay trusted until the log removes them, whatever the setting says. */
  isTrusted(node: NodeId): boolean {
    return this.#finder.isAllowed(node) || this.#isMember(node);
  }

  /** Whether this node takes part in the group, and so needs ticks. */
  get isActive(): boolean {
    const { self } = this.#init;
    return (
      this.disk.keepers.includes(self) || this.disk.state.keepers.includes(self) || this.#admin !== undefined
    );
  }

  /** Whether a forced recovery has data to continue from. */
  get mayRecover(): boolean {
    return this.group !== undefined && this.disk.hasCopy;
  }

  /** After `leaving`: whether the group no longer needs this node, or has no way to release it. */
  get mayLeave(): boolean {
    const { self } = this.#init;
    // A leader of an earlier release publishes no `released` list.
    const { keepers = [], released = [self] } = this.group ?? {};
    if (!keepers.includes(self) || released.includes(self)) return true;
    return !isMajority(keepers, (node) => this.#isConnected(node));
  }

  #isConnected(node: NodeId): boolean {
    return node === this.#init.self || this.#init.peers().includes(node);
  }

  #isMember(node: NodeId): boolean {
    const { keepers = [], target = [], leader } = this.group ?? {};
    return (
      node === leader || this.disk.keepers.includes(node) || keepers.includes(node) || target.includes(node)
    );
  }

  step(input: KeeperInput): readonly KeeperEffect[] {
    this.#dispatch(input);
    if (this.#admin?.leadership !== this.#keeper?.leadership) this.#admin = undefined;
    return this.#effects.drain();
  }

  #dispatch(input: KeeperInput): void {
    switch (input.type) {
      case 'packet-received':
        return this.#receive(input.from, input, input.atMs);
      case 'ticked':
        return this.#onTick(input.chance, input.isWanted, input.atMs);
      case 'peer-up':
        return this.#finder.announceTo(input.node, 'answer');
      case 'peer-down':
        if (this.#keeper?.leader === input.node) this.#keeper.leader = undefined;
        this.#keeper?.leadership?.noteDisconnect(input.node);
        this.service?.forgetNode(input.node);
        this.outsiders.delete(input.node);
        return this.#finder.forget(input.node);
      case 'recovery-ordered':
        if (this.mayRecover && this.#keeper?.leader === undefined) this.#next = { kind: 'recover' };
        return;
      case 'leaving':
        return this.#finder.leave();
      case 'turn-ended':
        return this.#endTurn(input.atMs);
    }
  }

  #receive(from: NodeId, { word, lines }: KeeperPacket, atMs: number): void {
    if (word.kind === 'here') return this.#receiveAnnouncement(from, word, atMs);
    if (!('group' in word)) return this.service?.hear(from, { word, lines }, atMs);
    if (!this.isTrusted(from)) return;
    if (word.kind === 'adopt') return this.#adopt(from, word, lines[0] ?? '', atMs);
    if (word.kind === 'adopted') return this.#moveOn(word);
    if (word.group === this.group?.id) this.#keeper?.receive(from, word, lines);
    else this.#finder.announceTo(from, 'answer');
  }

  #receiveAnnouncement(from: NodeId, word: RaftMessageOf<'here'>, atMs: number): void {
    if (word.wants !== undefined) this.#finder.announceTo(from);
    if (word.wants === 'group' && this.group === undefined && this.#finder.search(atMs) !== undefined)
      this.#foundOrAsk(atMs);
    const isOutsider =
      !this.isTrusted(from) && word.group?.leader === from && word.group.id !== this.group?.id;
    if (!isOutsider) this.outsiders.delete(from);
    else if (this.outsiders.size < outsidersMax) this.outsiders.add(from);
    if (!this.isTrusted(from)) return;
    this.#finder.noteHere(from, word, atMs);
    const [own, told] = [this.group, word.group];
    if (told === undefined) return;
    this.#hasOtherKeepers ||= told.id === own?.id && told.keepers.some((node) => node !== this.#init.self);
    if (own === undefined) this.#next = { kind: 'join', into: told };
    else if (told.id !== own.id) this.#meet(from, told, atMs);
    else if (
      this.#admin === undefined &&
      (told.term > own.term || (told.term === own.term && told.leader === from))
    )
      this.#finder.learn({ ...told, absorbed: withAbsorbed(own, told.absorbed) });
  }

  #meet(from: NodeId, other: KeeperGroup, atMs: number): void {
    const own = this.group!;
    if (!outranks(other, own)) return;
    // A group that still has a leader retains its rows until that leader has transferred them.
    const isLeftOver = (this.#keeper?.leader ?? from) === from;
    if (other.absorbed.includes(own.id) && isLeftOver) {
      const last = other.recovered?.find(({ group }) => group === own.id)?.last;
      const isAhead = last !== undefined && this.disk.hasCopy && !isAsUpToDate(last, this.disk.last);
      const mayMerge = isAhead && atMs - createdAtMs(other) < lateMergeMs;
      this.#next = { kind: mayMerge ? 'hand-over' : 'join', into: other };
      return;
    }
    const admin = this.#admin;
    if (admin === undefined) {
      // Only the two leaders can merge the groups, so notify this group's leader.
      const word = { kind: 'here', sinceMs: this.#init.sinceMs, group: other } as const;
      const leader = this.#keeper?.leader ?? own.leader ?? from;
      if (leader !== from && !own.keepers.includes(from)) this.#effects.send(leader, { ...word, peers: [] });
    } else if (other.leader !== from) {
      // Ask the other group's leader first. Never stop for a group known only second-hand.
      if (other.leader === undefined || this.#metAtTick === this.#tick) return;
      this.#metAtTick = this.#tick;
      this.#finder.announceTo(other.leader, 'answer');
    } else {
      this.service?.beforeSeal(atMs);
      if (!admin.isMoving) admin.movedAtTick = this.#tick;
      admin.isMoving = true;
      admin.rows.set(movingKey, own.id);
      const known = admin.move?.group.id === other.id ? admin.move : undefined;
      admin.move = { index: this.disk.lastIndex + 1, from: '', ...known, group: other };
    }
  }

  #onTick(chance: number, isWanted: boolean, atMs: number): void {
    this.#tick += 1;
    if (this.group === undefined) {
      if (isWanted && this.#finder.search(atMs) !== undefined) this.#foundOrAsk(atMs);
      return;
    }
    const isAlone = !this.#hasOtherKeepers && this.disk.keepers.join() === this.#init.self;
    // Under a new id it cannot be mistaken for the old group. If that one still exists, the two merge when they meet.
    if (this.disk.restored !== undefined && isAlone && this.#tick > restoredAloneTicks)
      this.#next ??= { kind: 'found' };
    this.#candidates = this.#finder.listCandidates(atMs);
    this.service?.tick(atMs);
    const admin = this.#admin;
    if (this.#tick % keeperTicks.heartbeat === 0) {
      if (isWanted) this.#finder.askAround();
      this.#sendRows();
    }
    if (admin?.isMoving === true && this.#tick - admin.movedAtTick > stalledMergeTicks) {
      admin.rows.set(movingKey, undefined);
      Object.assign(admin, { isMoving: false, move: undefined });
    }
    if (admin !== undefined) {
      const isWhole = this.disk.keepers.filter((node) => admin.leadership.isHeard(node)).length >= keepersMax;
      if (this.#tick % (isWhole ? 6 * askAroundTicks : askAroundTicks) === 0) this.#finder.askAround();
    }
    const leader = this.#keeper?.leader;
    // A last packet of a leader that has shut down must not delay the election.
    if (leader !== undefined && this.#finder.intentOf(leader) === 'leaving' && !this.#isConnected(leader))
      this.#keeper!.leader = undefined;
    this.#keeper?.tick(chance);
  }

  #foundOrAsk(atMs: number): void {
    const founder = this.#finder.listCandidates(atMs)[0]!;
    if (founder === this.#init.self) this.#next ??= { kind: 'found' };
    else this.#finder.announceTo(founder, 'group');
  }

  #endTurn(atMs: number): void {
    if (this.#next !== undefined) return this.#changeGroup(this.#next, atMs);
    const keeper = this.#keeper;
    if (keeper === undefined) return;
    if (keeper.leadership !== undefined) {
      this.#admin ??= this.#openAdmin(keeper.leadership);
      this.#lead(this.#admin, atMs);
    }
    keeper.endTurn();
    // Apply at most once per tick, so that a short-lived task costs one row write instead of three.
    if (this.#foldedAtTick === this.#tick) return;
    this.#foldedAtTick = this.#tick;
    this.disk.fold(keeper.committed);
    this.#admin?.rows.forgetFolded();
  }

  #openAdmin(leadership: Leadership): Admin<Service> {
    const rows = new LeaderRows(this.disk, leadership);
    const service = this.#init.createService({
      rows,
      effects: this.#effects,
      keepers: () => this.disk.keepers,
      nameOf: (node) => this.#finder.nameOf(node),
      isHeard: (node) => leadership.isAvailable(node),
      isTrusted: (node) => this.isTrusted(node),
    });
    const isMoving = rows.get(movingKey) === this.group!.id;
    return {
      leadership,
      rows,
      service,
      isMoving,
      sinceTick: this.#tick,
      movedAtTick: this.#tick,
      sealed: 0,
      isLoaded: false,
      isOpen: false,
    };
  }

  #lead(admin: Admin<Service>, atMs: number): void {
    const { leadership, rows, service } = admin;
    admin.isLoaded ||= service.load(atMs);
    leadership.countStored();
    // Changes made while an entry is replicating are batched into the next one, which needs one fsync per keeper.
    if (leadership.committed >= admin.sealed || admin.isMoving) {
      this.service?.beforeSeal(atMs);
      rows.seal();
      admin.sealed = this.disk.lastIndex;
      leadership.countStored();
    }
    rows.release();
    service.endTurn();
    const finder = this.#finder;
    leadership.regroup({
      // A group that is merging into another needs no more members.
      candidates: admin.isMoving ? [] : this.#candidates,
      isRemoved: this.#init.isRemoved,
      isRetiring: (node) => finder.intentOf(node) === 'never' || !finder.isAllowed(node),
      isLeaving: (node) => finder.intentOf(node) === 'leaving',
      hasLeft: (node) => this.group!.released?.includes(node) === true || !this.#isConnected(node),
    });
    leadership.send();
    // A new group adds its keepers before it accepts any request.
    const isGathered = leadership.isSettled || this.#tick - admin.sinceTick > 2 * keeperTicks.silence;
    const { term } = this.disk.state;
    admin.isOpen ||= admin.isLoaded && (isGathered || term > 1);
    if (!admin.isOpen || leadership.isChanging) return;
    const keepers = [...this.disk.keepers];
    const names = keepers.map((node) => this.#finder.nameOf(node));
    const silent = keepers.filter((node) => !leadership.isAvailable(node));
    const released = [...leadership.released];
    finder.learn({ ...this.group!, keepers, term, leader: this.#init.self, names, silent, released });
  }

  #changeGroup(change: GroupChange, atMs: number): void {
    const { self } = this.#init;
    const own = this.group;
    this.#next = undefined;
    if (own !== undefined && (change.kind === 'join' || change.kind === 'hand-over'))
      this.disk.archive(own.id);
    if (change.kind === 'join') {
      this.disk.clear();
      // The other group counts on votes and entries that this node no longer has.
      if (own !== undefined && change.into.keepers.includes(self)) this.disk.restored = String(atMs);
      return this.#enter(change.into);
    }
    const { last } = this.disk;
    this.disk.found(self);
    // The younger group merges into the older one, even if the clocks differ.
    const older = change.kind === 'hand-over' ? change.into : own;
    const id = createGroupId(self, Math.max(atMs, older === undefined ? 0 : createdAtMs(older) + 1));
    const group: KeeperGroup = { id, absorbed: [], keepers: [self], term: 0 };
    if (change.kind === 'hand-over') group.target = change.into.keepers;
    if (change.kind === 'hand-over') this.#effects.persist(keeperBuckets.rows, movingKey, JSON.stringify(id));
    if (change.kind !== 'recover' || own === undefined) return this.#enter(group);
    const recovered = [...(own.recovered ?? []), { group: own.id, last }].slice(-recoveriesMax);
    this.#enter({ ...group, absorbed: withAbsorbed(own), recovered });
  }

  #enter(group: KeeperGroup): void {
    this.#finder.learn(group);
    this.#hasOtherKeepers = false;
    this.#keeper = new Keeper({
      self: this.#init.self,
      group: group.id,
      disk: this.disk,
      effects: this.#effects,
    });
  }

  #sendRows(): void {
    const move = this.#admin?.move;
    if (move?.group.leader === undefined || this.disk.folded < move.index) return;
    const { rows, to } = this.disk.readPage(move.from);
    const word = { kind: 'adopt', group: move.group.id, groups: withAbsorbed(this.group!), to } as const;
    this.#effects.send(move.group.leader, word, [writeEntry(0, rows)]);
  }

  #moveOn({ group, to }: RaftMessageOf<'adopted'>): void {
    const move = this.#admin?.move;
    if (move?.group.id !== group) return;
    const absorbed = withAbsorbed(move.group, withAbsorbed(this.group!));
    if (to === '') this.#next = { kind: 'join', into: { ...move.group, absorbed } };
    if (to <= move.from) return;
    move.from = to;
    this.#admin!.movedAtTick = this.#tick;
    this.#sendRows();
  }

  #adopt(from: NodeId, { group, groups, to }: RaftMessageOf<'adopt'>, entry: string, atMs: number): void {
    if (this.service === undefined || group !== this.group?.id) return this.#finder.announceTo(from);
    this.service.adopt(rowsOfEntry(entry), atMs);
    this.#admin!.rows.whenCommitted(() => {
      this.#effects.send(from, { kind: 'adopted', group, to });
      if (to === '') this.#finder.learn({ ...this.group!, absorbed: withAbsorbed(this.group!, groups) });
    });
  }
}

function withAbsorbed({ id, absorbed }: KeeperGroup, more: readonly string[] = [id]): string[] {
  return [...new Set([...absorbed, ...more])].slice(-absorbedMax);
}
