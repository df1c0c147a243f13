/** Everything that a node with a work store does in addition: it joins the store's log, and migrates to and from it. */
import { withAbsorbed } from '../group-finder.ts';
import type { KeeperDisk } from '../keeper-disk.ts';
import type { LeaderTerm, ReplicatedService } from '../leader-term.ts';
import { keeperTicks } from '../leadership.ts';
import type { KeeperParts } from '../log-port.ts';
import type { ExternalLog, KeeperEffects, KeeperGroup, RaftMessageOf, WorkStoreKind } from '../messages.ts';
import { StoreImport } from './store-import.ts';
import { StoreMember } from './store-member.ts';
import { StoreCaller } from './work-store.ts';

interface GroupState {
  readonly group: KeeperGroup | undefined;
  /** Set on the leader. */
  readonly term: LeaderTerm<ReplicatedService> | undefined;
  readonly isLeaderless: boolean;
  readonly atMs: number;
}

export class ExternalStore {
  readonly #disk: KeeperDisk;
  readonly #caller: StoreCaller;
  readonly #import: StoreImport;
  readonly #mayLead: () => boolean;
  #term: GroupState['term'];
  #tick = -1;
  #failingTicks = 0;
  /** Set while this node's group has its log in the store. */
  member: StoreMember | undefined;

  constructor(disk: KeeperDisk, effects: KeeperEffects, mayLead: () => boolean) {
    this.#disk = disk;
    this.#caller = new StoreCaller((effect) => effects.add(effect));
    this.#import = new StoreImport(disk, this.#caller);
    this.#mayLead = mayLead;
  }

  /** Why the store cannot be used at present. */
  get problem(): string | undefined {
    return this.#caller.problem ?? this.member?.problem;
  }

  /** Whether the group's log has been unusable for longer than an election in the store takes. */
  get isFailing(): boolean {
    return this.member !== undefined && this.#failingTicks >= keeperTicks.silence;
  }

  /** Whether this node could take over as the leader. */
  get isStandby(): boolean {
    return this.member !== undefined && this.problem === undefined && this.#disk.hasCopy && this.#mayLead();
  }

  /** Whether this node offers to serve partitions. A short failure of the store does not change that. */
  get mayServe(): boolean {
    return this.member !== undefined && !this.isFailing && this.#mayLead();
  }

  get hasPartitions(): boolean {
    return this.member?.hasPartitions === true;
  }

  /** Whether the store has answered since this node started, and has no problem now. */
  get isReachable(): boolean {
    return this.#import.seen !== undefined && this.problem === undefined;
  }

  /** The group whose log was open in the store at the latest look. */
  get openGroup(): KeeperGroup | undefined {
    return this.#import.openGroup;
  }

  get serverVersion(): string | undefined {
    return this.#caller.status?.serverVersion;
  }

  describe(standbyCount: number): ExternalLog {
    const { replicaCount, offlineCount } = this.#caller.status ?? {};
    return { standbyCount, replicaCount, offlineCount };
  }

  /** Called when the node enters a group. Returns its member, unless the group uses Raft. */
  enter(group: KeeperGroup, parts: KeeperParts): StoreMember | undefined {
    this.member?.stop();
    this.#term = undefined;
    this.#import.seen = undefined;
    this.#tick = -1;
    this.#disk.isCache = group.external !== undefined;
    this.member =
      group.external &&
      new StoreMember({ ...parts, caller: this.#caller, hasHeartbeat: true }, this.#mayLead);
    return this.member;
  }

  /** Starts the log of a mesh that has no group yet. Returns false if the store's log has moved to Raft or is moving. */
  startLog(atMs: number, isWanted: () => boolean): boolean {
    const { seen } = this.#import;
    if (seen?.last !== undefined) return false;
    if (seen !== undefined) this.#import.start(undefined, [], atMs, isWanted);
    return true;
  }

  /** Advances a migration. Returns a group in the store that has replaced this node's group. */
  tick({ group, term, isLeaderless, atMs }: GroupState): KeeperGroup | undefined {
    this.#tick += 1;
    this.#term = term;
    this.#failingTicks = this.problem === undefined ? 0 : this.#failingTicks + 1;
    const isReady = term?.isReadyToMigrate === true;
    const open = this.openGroup;
    if (group !== undefined && open?.absorbed.includes(group.id) && (isReady || isLeaderless)) return open;
    const everyTicks = (group === undefined || this.problem !== undefined ? 1 : 5) * keeperTicks.heartbeat;
    if (this.member !== undefined) {
      if (isReady) this.member.leadership?.close();
      if (this.member.problem !== undefined && this.#tick % everyTicks === 0) this.#import.look(group);
    } else if (isReady) {
      this.#import.start(group, withAbsorbed(group!), atMs, () => this.#term === term && term.isMigrating);
    } else if (this.#tick % everyTicks === 0) {
      this.#import.look(group);
    }
    return undefined;
  }
}

interface MigrationFacts extends Pick<GroupState, 'atMs'> {
  readonly group: KeeperGroup;
  readonly term: LeaderTerm<ReplicatedService>;
  readonly external: ExternalStore | undefined;
}

/** Runs on the leader. Starts, continues or cancels a migration, and returns the reply. */
export function orderMigration(
  to: WorkStoreKind,
  { group, term, external, atMs }: MigrationFacts,
): Pick<RaftMessageOf<'migration'>, 'state' | 'problem'> {
  const refused = (problem: string) => ({ state: 'refused', problem }) as const;
  const isInStore = group.external !== undefined;
  const isCopied = external?.openGroup?.absorbed.includes(group.id) === true;
  const isAtTarget = to === 'nats' ? isInStore : !isInStore;
  if (isAtTarget) {
    if (term.isMigrating && (isInStore || isCopied)) {
      return refused('A migration in the other direction is finishing. Wait for its end.');
    }
    if (term.isMigrating) term.resume();
    return { state: 'done' };
  }
  if (external === undefined) {
    return refused(
      `The leader, ${group.names?.[group.keepers.indexOf(group.leader!)]}, has no work store set.`,
    );
  }
  if (!term.isMigrating) {
    if (external.problem !== undefined) return refused(`The work store cannot be used. ${external.problem}`);
    if (term.isMoving || (!isInStore && !external.isReachable)) return { state: 'running' };
    if (!isInStore && external.openGroup !== undefined) {
      return refused('The stream already holds other jobs and queues. Name another stream in the URL.');
    }
    term.migrate(atMs);
  }
  return { state: 'running', problem: external.problem };
}
