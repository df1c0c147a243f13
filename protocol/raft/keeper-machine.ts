/**
 * A node's part in keeping rows: finds the mesh's group or founds it, keeps and votes when it is chosen, and runs the
 * service that changes the rows while it leads. Parts of a mesh that each founded a group become one when they meet:
 * the younger group stops, and hands its rows to the older.
 */
import type { NodeId } from '../brand.ts';
import type { Machine } from '../machine.ts';
import { keepersMax } from './choose-keepers.ts';
import { type KeptRow, rowsOfEntry, writeEntry } from './entry.ts';
import { GroupFinder, type GroupFinderInit, outranks } from './group-finder.ts';
import { Keeper } from './keeper.ts';
import { KeeperDisk, type StoreReader } from './keeper-disk.ts';
import { LeaderRows } from './leader-rows.ts';
import { keeperTicks, type Leadership } from './leadership.ts';
import {
  type KeeperEffect,
  KeeperEffects,
  type KeeperGroup,
  type KeeperPacket,
  type KeeperWordOf,
} from './messages.ts';

export type KeeperInput = { readonly atMs: number } & (
  | ({ readonly type: 'packet-received'; readonly from: NodeId } & KeeperPacket)
  /** Every `keeperTickMs`. `isWanted`: a request at this node waits for a leader. */
  | { readonly type: 'ticked'; readonly chance: number; readonly isWanted: boolean }
  | { readonly type: 'peer-up' | 'peer-down'; readonly node: NodeId }
  /** The operator gives the other keepers up: this node goes on with what it has. */
  | { readonly type: 'recovery-ordered' }
  /** The last input before each commit of the store. */
  | { readonly type: 'turn-ended' }
);

/** What runs at the leader, for one term. */
export interface KeptService {
  /** Read some more of the rows; true once it is ready. */
  load(atMs: number): boolean;
  hear(from: NodeId, packet: KeeperPacket, atMs: number): void;
  tick(atMs: number): void;
  forgetNode(node: NodeId): void;
  /** Rows of another group. */
  adopt(rows: readonly KeptRow[], atMs: number): void;
  /** Set what belongs into the open entry. */
  beforeSeal(atMs: number): void;
  /** Send what was released. */
  endTurn(): void;
}

export interface KeptServiceParts {
  readonly rows: LeaderRows;
  readonly effects: KeeperEffects;
  readonly keepers: () => readonly NodeId[];
  readonly nameOf: (keeper: NodeId) => string;
  readonly isHeard: (keeper: NodeId) => boolean;
  readonly isTrusted: (node: NodeId) => boolean;
}

export interface KeeperMachineInit<Service> extends GroupFinderInit {
  readonly createService: (parts: KeptServiceParts) => Service;
  /** Whether an operator has shut the node out of the mesh. */
  readonly isRemoved: (node: NodeId) => boolean;
  /** Folded entries that stay for keepers that are behind, in characters. @default 32 Mi */
  readonly foldedLengthMax?: number | undefined;
}

interface Admin<Service> {
  readonly leadership: Leadership;
  readonly rows: LeaderRows;
  readonly service: Service;
  readonly sinceTick: number;
  /** The last entry that the end of a turn made. */
  sealed: number;
  isLoaded: boolean;
  isOpen: boolean;
  isMoving: boolean;
  /** The group that the rows go to, the entry that must be folded first, and the next key. */
  move?: { readonly group: KeeperGroup; readonly index: number; from: string };
}

/** Holds the id of a group that has stopped in order to hand its rows over. */
const movingKey = 'moving';
const askAroundTicks = 25;
const absorbedMax = 64;

export class KeeperMachine<Service extends KeptService> implements Machine<KeeperInput, KeeperEffect> {
  readonly #init: KeeperMachineInit<Service>;
  readonly #effects = new KeeperEffects();
  readonly #finder: GroupFinder;
  readonly disk: KeeperDisk;
  #keeper: Keeper | undefined;
  #admin: Admin<Service> | undefined;
  #tick = 0;
  #foldedAtTick = 0;
  #metAtTick = -1;
  #candidates: readonly NodeId[] = [];
  /** A change of group rewrites rows, so it waits for the end of the turn. */
  #next: KeeperGroup | 'own' | undefined;

  constructor(store: StoreReader, init: KeeperMachineInit<Service>) {
    this.#init = init;
    this.#finder = new GroupFinder(store, this.#effects, init);
    this.disk = new KeeperDisk(store, this.#effects, init.foldedLengthMax);
    if (this.group !== undefined) this.#enter(this.group);
  }

  /** As its leader last told it. */
  get group(): KeeperGroup | undefined {
    return this.#finder.group;
  }

  /** While this node leads and takes requests. */
  get service(): Service | undefined {
    return this.#admin?.isOpen === true && !this.#admin.isMoving ? this.#admin.service : undefined;
  }

  /** Whether it wants another turn at once. */
  get isLoading(): boolean {
    return this.#admin?.isLoaded === false;
  }

  isTrusted(node: NodeId): boolean {
    return this.#finder.isTrusted(node);
  }

  step(input: KeeperInput): readonly KeeperEffect[] {
    this.#dispatch(input);
    if (this.#admin?.leadership !== this.#keeper?.leadership) this.#admin = undefined;
    return this.#effects.drain();
  }

  #dispatch(input: KeeperInput): void {
    switch (input.type) {
      case 'packet-received':
        return this.#hear(input.from, input, input.atMs);
      case 'ticked':
        return this.#onTick(input.chance, input.isWanted, input.atMs);
      case 'peer-up':
        return this.#finder.tell(input.node, 'answer');
      case 'peer-down':
        if (this.#keeper?.leader === input.node) this.#keeper.leader = undefined;
        this.service?.forgetNode(input.node);
        return this.#finder.forget(input.node);
      case 'recovery-ordered':
        if (this.#keeper?.leader === undefined && this.isTrusted(this.#init.self)) this.#next = 'own';
        return;
      case 'turn-ended':
        return this.#endTurn(input.atMs);
    }
  }

  #hear(from: NodeId, { word, lines }: KeeperPacket, atMs: number): void {
    if (word.kind === 'here') return this.#hearHere(from, word, atMs);
    if (!('group' in word)) return this.service?.hear(from, { word, lines }, atMs);
    if (!this.isTrusted(from)) return;
    if (word.kind === 'adopt') return this.#adopt(from, word, lines[0] ?? '', atMs);
    if (word.kind === 'adopted') return this.#moveOn(word);
    if (word.group === this.group?.id) this.#keeper?.hear(from, word, lines);
    else this.#finder.tell(from, 'answer');
  }

  #hearHere(from: NodeId, word: KeeperWordOf<'here'>, atMs: number): void {
    if (word.wants !== undefined) this.#finder.tell(from);
    if (word.wants === 'group' && this.group === undefined && this.#finder.search(atMs) !== undefined)
      this.#foundOrAsk(atMs);
    if (!this.isTrusted(from)) return;
    this.#finder.noteHere(from, word, atMs);
    const [own, told] = [this.group, word.group];
    if (told === undefined) return;
    if (own === undefined) this.#next = told;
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
    // A group that still has a leader keeps its rows until that one has handed them over.
    const isLeftOver = (this.#keeper?.leader ?? from) === from;
    if (other.absorbed.includes(own.id) && isLeftOver) {
      this.#next = other;
      return;
    }
    const admin = this.#admin;
    if (admin === undefined) {
      // Only the two leaders can settle it: the own one is told.
      const word = { kind: 'here', sinceMs: this.#init.sinceMs, group: other } as const;
      const leader = this.#keeper?.leader ?? own.leader ?? from;
      if (leader !== from && !own.keepers.includes(from)) this.#effects.send(leader, { ...word, peers: [] });
    } else if (other.leader !== from) {
      // Its leader is asked: nothing stops for a group that only hearsay knows.
      if (other.leader === undefined || this.#metAtTick === this.#tick) return;
      this.#metAtTick = this.#tick;
      this.#finder.tell(other.leader, 'answer');
    } else {
      this.service?.beforeSeal(atMs);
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
    this.#candidates = this.#finder.listCandidates(atMs);
    this.service?.tick(atMs);
    const admin = this.#admin;
    if (this.#tick % keeperTicks.heartbeat === 0) {
      if (isWanted) this.#finder.askAround();
      this.#sendRows();
    }
    if (admin !== undefined) {
      const isWhole = this.disk.keepers.filter((node) => admin.leadership.isHeard(node)).length >= keepersMax;
      if (this.#tick % (isWhole ? 6 * askAroundTicks : askAroundTicks) === 0) this.#finder.askAround();
    }
    this.#keeper?.tick(chance);
  }

  #foundOrAsk(atMs: number): void {
    const founder = this.#finder.listCandidates(atMs)[0]!;
    if (founder === this.#init.self) this.#next ??= 'own';
    else this.#finder.tell(founder, 'group');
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
    // Once in a tick: a task that came and went meanwhile costs one row, not three.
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
      isHeard: (node) => leadership.isHeard(node),
      isTrusted: (node) => this.isTrusted(node),
    });
    const isMoving = rows.get(movingKey) === this.group!.id;
    return {
      leadership,
      rows,
      service,
      isMoving,
      sinceTick: this.#tick,
      sealed: 0,
      isLoaded: false,
      isOpen: false,
    };
  }

  #lead(admin: Admin<Service>, atMs: number): void {
    const { leadership, rows, service } = admin;
    admin.isLoaded ||= service.load(atMs);
    leadership.countStored();
    // What comes while an entry is on its way shares the next one, and with it one sync of each disk.
    if (leadership.committed >= admin.sealed || admin.isMoving) {
      this.service?.beforeSeal(atMs);
      rows.seal();
      admin.sealed = this.disk.lastIndex;
      leadership.countStored();
    }
    rows.release();
    service.endTurn();
    leadership.regroup(this.#candidates, this.#init.isRemoved);
    leadership.send();
    // A new group gathers its keepers before it promises anything.
    const isGathered = leadership.isSettled || this.#tick - admin.sinceTick > 2 * keeperTicks.silence;
    const { term } = this.disk.state;
    admin.isOpen ||= admin.isLoaded && (isGathered || term > 1);
    if (!admin.isOpen) return;
    const keepers = [...this.disk.keepers];
    const names = keepers.map((node) => this.#finder.nameOf(node));
    const silent = keepers.filter((node) => !leadership.isHeard(node));
    this.#finder.learn({ ...this.group!, keepers, term, leader: this.#init.self, names, silent });
  }

  #changeGroup(next: KeeperGroup | 'own', atMs: number): void {
    const { self } = this.#init;
    this.#next = undefined;
    if (next !== 'own') {
      this.disk.clear();
      return this.#enter(next);
    }
    this.disk.found(self);
    const id = `${String(atMs).padStart(15, '0')}-${self.slice(-12)}`;
    const absorbed = this.group === undefined ? [] : withAbsorbed(this.group);
    this.#enter({ id, absorbed, keepers: [self], term: 0 });
  }

  #enter(group: KeeperGroup): void {
    this.#finder.learn(group);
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

  #moveOn({ group, to }: KeeperWordOf<'adopted'>): void {
    const move = this.#admin?.move;
    if (move?.group.id !== group) return;
    if (to === '')
      this.#next = { ...move.group, absorbed: withAbsorbed(move.group, withAbsorbed(this.group!)) };
    if (to <= move.from) return;
    move.from = to;
    this.#sendRows();
  }

  #adopt(from: NodeId, { group, groups, to }: KeeperWordOf<'adopt'>, entry: string, atMs: number): void {
    if (this.service === undefined || group !== this.group?.id) return this.#finder.tell(from);
    this.service.adopt(rowsOfEntry(entry), atMs);
    this.#admin!.rows.whenKept(() => {
      this.#effects.send(from, { kind: 'adopted', group, to });
      if (to === '') this.#finder.learn({ ...this.group!, absorbed: withAbsorbed(this.group!, groups) });
    });
  }
}

function withAbsorbed({ id, absorbed }: KeeperGroup, more: readonly string[] = [id]): string[] {
  return [...new Set([...absorbed, ...more])].slice(-absorbedMax);
}
