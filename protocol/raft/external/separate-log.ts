/** One node's part in a further log of the work store. It has no group and no election: its owner says when to lead. */
import type { NodeId } from '../../brand.ts';
import { KeeperDisk, type StoreReader } from '../keeper-disk.ts';
import type { LeaderRows } from '../leader-rows.ts';
import { LeaderTerm, type ReplicatedService } from '../leader-term.ts';
import { keeperTicks } from '../leadership.ts';
import { KeeperEffects } from '../messages.ts';
import { StoreMember } from './store-member.ts';
import { StoreCaller } from './work-store.ts';

/** `keep` only retains the rows. `lead` follows the log to its end first. */
export type LogRole = 'keep' | 'follow' | 'lead';

export interface SeparateLogInit<Service> {
  readonly self: NodeId;
  readonly name: string;
  readonly foldedLengthMax: number | undefined;
  /** Whether the order to lead is recent enough to take the log from another node. */
  readonly mayClaim: () => boolean;
  readonly createService: (rows: LeaderRows) => Service;
}

export class SeparateLog<Service extends ReplicatedService> {
  readonly effects = new KeeperEffects();
  readonly caller = new StoreCaller((effect) => this.effects.add(effect));
  readonly disk: KeeperDisk;
  readonly #init: SeparateLogInit<Service>;
  #member: StoreMember | undefined;
  #role: LogRole = 'keep';
  #tick = 0;
  #foldedAtTick = 0;
  term: LeaderTerm<Service> | undefined;
  /** Whether this node has reached the end of the log since it began to follow. */
  isCurrent = false;
  /** Set when the rows cannot be continued from the log. The owner must delete them and start again. */
  isOutdated = false;

  constructor(store: StoreReader, init: SeparateLogInit<Service>) {
    this.#init = init;
    this.disk = new KeeperDisk(store, this.effects, init.foldedLengthMax);
    this.disk.isCache = true;
  }

  get role(): LogRole {
    return this.#role;
  }

  set role(role: LogRole) {
    if (role === this.#role) return;
    const { self, name, mayClaim } = this.#init;
    if (this.#role === 'lead' || role === 'keep') this.#stop();
    this.#role = role;
    const { disk, effects, caller } = this;
    const parts = { self, group: name, disk, effects, caller, hasHeartbeat: false };
    if (role !== 'keep') this.#member ??= new StoreMember(parts, () => this.#role === 'lead' && mayClaim());
  }

  get problem(): string | undefined {
    return this.#member && (this.caller.problem ?? this.#member.problem);
  }

  /** Whether the store answers, but does not have this log. */
  get isLost(): boolean {
    return this.#member?.problem !== undefined;
  }

  /** Creates the service again, from the rows. Requests that wait in the old one get no answer. */
  restartService(): void {
    this.term?.rows.seal();
    this.term = undefined;
  }

  tick(atMs: number): void {
    this.#tick += 1;
    this.term?.tick(atMs);
    if (this.#member?.leadership === undefined) this.advance(atMs);
    else this.#member.tick(0, atMs);
  }

  /** Reads or claims the log now instead of at the next tick. */
  advance(atMs: number): void {
    if (this.#member === undefined || this.#member.leadership !== undefined) return;
    this.#member.leader = undefined;
    this.#member.tick(0, atMs);
  }

  endTurn(atMs: number): void {
    const { disk, effects } = this;
    const member = this.#member;
    // Deleting the rows in one turn would need them all in memory.
    this.isOutdated ||= member?.isRebuilding === true && disk.lastIndex > 0;
    if (this.isOutdated) return;
    const { self, name: group, createService } = this.#init;
    if (member?.leadership !== undefined) {
      this.term ??= new LeaderTerm({ self, group, disk, effects }, member.leadership, createService);
      this.term.endTurn(undefined, atMs);
    }
    member?.endTurn();
    if (member?.leadership === undefined) this.term = undefined;
    this.isCurrent ||= member?.isCurrent === true;
  }

  /** Applies committed entries, as often as the shared log does. Rows must not be read again in this turn. */
  fold(): void {
    const { disk } = this;
    const idleTicks = this.#tick - this.#foldedAtTick;
    const isDue = idleTicks > 0 && (idleTicks >= keeperTicks.heartbeat || !disk.isBusy);
    if (!isDue && this.term !== undefined) return;
    this.#foldedAtTick = this.#tick;
    disk.fold(this.#member?.committed ?? disk.lastIndex);
    this.term?.rows.forgetFolded();
  }

  #stop(): void {
    this.disk.cutAfter(this.#member?.committed ?? this.disk.lastIndex);
    this.#member?.stop();
    this.term = undefined;
    this.#member = undefined;
    this.isCurrent = false;
  }
}
