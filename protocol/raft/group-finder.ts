/** Discovers the mesh's Raft group and candidate keepers by querying neighbours, and propagates changes to them. */
import type { NodeId } from '../brand.ts';
import { compareText } from '../bytes.ts';
import { BoundedMap } from '../collections/bounded.ts';
import { keeperBuckets, type StoreReader } from './keeper-disk.ts';
import { type KeeperEffects, type KeeperGroup, nameOfKeeper, type RaftMessageOf } from './messages.ts';

export interface GroupFinderInit {
  /** The value of this node's label `zone`. */
  readonly zone?: () => string | undefined;
  readonly self: NodeId;
  readonly name: string;
  /** When this node started. The longest-running nodes are preferred as keepers. */
  readonly sinceMs: number;
  /** The nodes that may become keepers. If empty, all may. */
  readonly trusted: readonly NodeId[];
  /** False for a personal machine. @default true */
  readonly mayStore?: (node: NodeId) => boolean;
  /** Whether this node has opted out of being a keeper. */
  readonly isNeverKeeper: boolean;
  /** Nodes with an open connection. */
  readonly peers: () => readonly NodeId[];
}

/** A node counts as available for this long after it replied. Heuristic: a leader polls three times in that period. */
const freshMs = 15_000;
/** How long to wait for neighbours before bootstrapping a new group. */
const searchMs = 2_000;
/** A node joins an established group only after it has been reachable for this long, as in Vault's autopilot. */
const stableMs = 60_000;
/** During this time after its creation, a group takes every reachable node, so that it is redundant from the start. */
const foundingMs = 30_000;
const namedMax = 16;
const knownMax = 64;
const absorbedMax = 64;
/**
 * An id with this prefix sorts before every Raft group's, so a Raft group that meets a log in a work store
 * merges into it.
 */
const externalIdPrefix = '000000000000000-store-';

type Intent = NonNullable<RaftMessageOf<'here'>['intent']>;

interface HeardNode {
  readonly sinceMs: number;
  readonly name: string | undefined;
  readonly zone: string | undefined;
  readonly isStandby: boolean;
  readonly knowsPartitions: boolean;
  /** The first and the latest announcement without an interruption in between. */
  readonly firstAtMs: number;
  readonly atMs: number;
}

export class GroupFinder {
  readonly #init: GroupFinderInit;
  readonly #effects: KeeperEffects;
  readonly #heard = new BoundedMap<NodeId, HeardNode>(knownMax);
  /**
   * The intent that each node last announced. The intent outlasts the connection, because a node that has shut down
   * stays away.
   */
  readonly #intents = new Map<NodeId, Intent>();
  /** Neighbours of neighbours that have not been queried yet. */
  readonly #named = new Set<NodeId>();
  #search: { readonly sinceMs: number; readonly asked: Set<NodeId> } | undefined;
  group: KeeperGroup | undefined;
  /** Whether this node could take over the log in the work store. */
  #isStandby = false;
  /** Whether `group` names a leader that is not known to lead, because the description predates a restart. */
  isStale: boolean;

  constructor(store: StoreReader, effects: KeeperEffects, init: GroupFinderInit) {
    this.#init = init;
    this.#effects = effects;
    const saved = store.get(keeperBuckets.state, 'group');
    this.group = saved === undefined ? undefined : JSON.parse(String(saved));
    this.isStale = saved !== undefined;
    if (init.isNeverKeeper) this.#intents.set(init.self, 'never');
  }

  /** Whether the node's role and the setting `keepers` permit it to become a keeper. */
  isAllowed(node: NodeId): boolean {
    if (this.#init.mayStore?.(node) === false) return false;
    return this.#init.trusted.length === 0 || this.#init.trusted.includes(node);
  }

  intentOf(node: NodeId): Intent | undefined {
    return this.#intents.get(node);
  }

  /** Announces that this node is shutting down. */
  leave(): void {
    this.#intents.set(this.#init.self, 'leaving');
    for (const node of this.group?.keepers ?? []) this.announceTo(node);
  }

  /** Persists the group's description and notifies the neighbours, if it has changed. */
  learn(told: KeeperGroup): void {
    // A description that an earlier release has stored may lack `external`.
    const group = told.id.startsWith(externalIdPrefix) ? { ...told, external: told.external ?? {} } : told;
    const text = JSON.stringify(group);
    if (text === JSON.stringify(this.group)) return;
    this.group = group;
    this.#effects.persist(keeperBuckets.state, 'group', text);
    for (const node of new Set([...this.#init.peers(), ...this.#heard.keys()])) this.announceTo(node);
  }

  announceTo(node: NodeId, wants?: RaftMessageOf<'here'>['wants']): void {
    const { self, sinceMs, name } = this.#init;
    const peers = this.#init.peers().slice(0, namedMax);
    if (node !== self) {
      this.#effects.send(node, {
        kind: 'here',
        sinceMs,
        name,
        zone: this.#init.zone?.(),
        peers,
        group: this.group,
        wants,
        intent: this.intentOf(self),
        isStandby: this.#isStandby || undefined,
        knowsPartitions: this.#isStandby || undefined,
        isStale: this.isStale || undefined,
      });
    }
  }

  askAround(): readonly NodeId[] {
    const { self, peers, trusted } = this.#init;
    const others = trusted.length > 0 ? trusted : [...peers(), ...this.#named].slice(0, knownMax);
    const asked = [...new Set([...(this.group?.keepers ?? []), ...others])].filter((node) => node !== self);
    this.#named.clear();
    for (const node of asked) this.announceTo(node, 'answer');
    return asked;
  }

  noteHere(from: NodeId, word: RaftMessageOf<'here'>, atMs: number): void {
    const { sinceMs, peers, name, intent, isStandby = false } = word;
    const before = this.#heard.get(from);
    // Only the leader asks for announcements. To its successor, a connection that never closed shows the same.
    const isContinuous =
      before?.sinceMs === sinceMs && (atMs - before.atMs < stableMs || this.#init.peers().includes(from));
    this.#heard.delete(from);
    this.#heard.set(from, {
      sinceMs,
      atMs,
      name,
      zone: word.zone,
      isStandby,
      knowsPartitions: word.knowsPartitions === true,
      firstAtMs: isContinuous ? before.firstAtMs : atMs,
    });
    this.#intents.delete(from);
    if (intent !== undefined) this.#intents.set(from, intent);
    for (const node of this.#intents.size > 2 * knownMax ? this.#intents.keys() : []) {
      if (node !== this.#init.self && !this.#heard.has(node) && !this.group?.keepers.includes(node)) {
        this.#intents.delete(node);
      }
    }
    if (this.#init.peers().length >= namedMax) return;
    for (const node of peers) if (this.#named.size < namedMax) this.#named.add(node);
  }

  /** Tells the leader whenever this node becomes able, or unable, to take over the log in the work store. */
  setStandby(isStandby: boolean): void {
    if (isStandby === this.#isStandby) return;
    this.#isStandby = isStandby;
    if (this.group?.leader !== undefined) this.announceTo(this.group.leader);
  }

  setStale(isStale: boolean): void {
    if (isStale === this.isStale) return;
    this.isStale = isStale;
    if (this.group !== undefined) for (const node of this.#init.peers()) this.announceTo(node);
  }

  /** For a node that does not follow the log: learns from an announcement whether the group has a leader. */
  noteLeader(from: NodeId, told: KeeperGroup, isStale: boolean): void {
    const own = this.group;
    if (own === undefined) return this.setStale(isStale);
    const isBehind = told.id === own.id ? told.term < own.term : !outranks(told, own);
    if (isBehind) return;
    if (from === told.leader) this.setStale(isStale);
    // A connected leader speaks for itself, because other nodes may not know that it has restarted.
    else if (!isStale && !this.#init.peers().some((node) => node === told.leader)) this.setStale(false);
  }

  listStandbys(atMs: number): readonly (readonly [NodeId, Pick<HeardNode, 'knowsPartitions'>])[] {
    return [...this.#heard].filter(
      ([node, heard]) => heard.isStandby && atMs - heard.atMs < freshMs && !this.#intents.has(node),
    );
  }

  nameOf(node: NodeId): string {
    const told = node === this.#init.self ? this.#init.name : this.#heard.get(node)?.name;
    return told ?? nameOfKeeper(this.group, node);
  }

  zoneOf(node: NodeId): string | undefined {
    return node === this.#init.self ? this.#init.zone?.() : this.#heard.get(node)?.zone;
  }

  forget(node: NodeId): void {
    this.#heard.delete(node);
  }

  /** Lists the nodes that could be keepers, including this one, best first. */
  listCandidates(atMs: number): readonly NodeId[] {
    const { self, sinceMs, trusted } = this.#init;
    // An operator who names the keepers has chosen them already.
    const mustBeStable =
      trusted.length === 0 && this.group !== undefined && atMs - createdAtMs(this.group) > foundingMs;
    return [...this.#heard, [self, { sinceMs, atMs, firstAtMs: sinceMs }] as const]
      .filter(
        ([node, heard]) => atMs - heard.atMs < freshMs && this.isAllowed(node) && !this.#intents.has(node),
      )
      .filter(([, heard]) => !mustBeStable || atMs - heard.firstAtMs >= stableMs)
      .sort(([a, heardA], [b, heardB]) => heardA.sinceMs - heardB.sinceMs || compareText(a, b))
      .map(([node]) => node);
  }

  /** Runs one step of the search for an existing group. If none is found, returns the node that should bootstrap it. */
  search(atMs: number): NodeId | undefined {
    if (this.#search === undefined || atMs - this.#search.sinceMs > freshMs) {
      this.#search = { sinceMs: atMs, asked: new Set() };
    }
    const { sinceMs, asked } = this.#search;
    for (const node of this.askAround()) asked.add(node);
    // A node that has just started may not have met its neighbours yet.
    const isAnswered =
      [...asked].every((node) => this.#heard.has(node) || this.#init.mayStore?.(node) === false) &&
      atMs - this.#init.sinceMs >= searchMs;
    return isAnswered || atMs - sinceMs >= searchMs ? this.listCandidates(atMs)[0] : undefined;
  }
}

/** Whether `one` survives when two Raft groups meet: the group that has absorbed the other, or else the older one. */
export function outranks(group: KeeperGroup, other: KeeperGroup): boolean {
  const hasAbsorbed = group.absorbed.includes(other.id);
  return hasAbsorbed === other.absorbed.includes(group.id) ? group.id < other.id : hasAbsorbed;
}

/** Returns the ids that a group has absorbed, with `more` added. By default that is the group's own id. */
export function withAbsorbed({ id, absorbed }: KeeperGroup, more: readonly string[] = [id]): string[] {
  return [...new Set([...absorbed, ...more])].slice(-absorbedMax);
}

export function createGroupId(founder: NodeId, atMs: number): string {
  return `${String(atMs).padStart(15, '0')}-${founder.slice(-12)}`;
}

export function createExternalGroupId(atMs: number): string {
  return `${externalIdPrefix}${atMs}`;
}

export function createdAtMs({ id }: KeeperGroup): number {
  return Number.parseInt(id, 10);
}
