/** Discovers the mesh's Raft group and candidate keepers by querying neighbours, and propagates changes to them. */
import type { NodeId } from '../brand.ts';
import { compareText } from '../bytes.ts';
import { keeperBuckets, type StoreReader } from './keeper-disk.ts';
import { type KeeperEffects, type KeeperGroup, type KeeperWordOf, nameOfKeeper } from './messages.ts';

export interface GroupFinderInit {
  readonly self: NodeId;
  readonly name: string;
  /** When this node started. The longest-running nodes are preferred as keepers. */
  readonly sinceMs: number;
  /** The nodes that may become keepers. If empty, all may. */
  readonly trusted: readonly NodeId[];
  /** Nodes with an open connection. */
  readonly peers: () => readonly NodeId[];
}

/** A node counts as available for this long after it replied. Heuristic: a leader polls three times in that period. */
const freshMs = 15_000;
/** How long to wait for neighbours before bootstrapping a new group. Older releases never reply. */
const searchMs = 2_000;
const namedMax = 16;
const knownMax = 64;

export class GroupFinder {
  readonly #init: GroupFinderInit;
  readonly #effects: KeeperEffects;
  readonly #heard = new Map<
    NodeId,
    { readonly sinceMs: number; readonly atMs: number; readonly name: string | undefined }
  >();
  /** Neighbours of neighbours that have not been queried yet. */
  readonly #named = new Set<NodeId>();
  #search: { readonly sinceMs: number; readonly asked: Set<NodeId> } | undefined;
  group: KeeperGroup | undefined;

  constructor(store: StoreReader, effects: KeeperEffects, init: GroupFinderInit) {
    this.#init = init;
    this.#effects = effects;
    const saved = store.get(keeperBuckets.state, 'group');
    this.group = saved === undefined ? undefined : JSON.parse(String(saved));
  }

  isTrusted(node: NodeId): boolean {
    return this.#init.trusted.length === 0 || this.#init.trusted.includes(node);
  }

  /** Persists the group's description and notifies the neighbours, if it has changed. */
  learn(group: KeeperGroup): void {
    const text = JSON.stringify(group);
    if (text === JSON.stringify(this.group)) return;
    this.group = group;
    this.#effects.persist(keeperBuckets.state, 'group', text);
    for (const node of new Set([...this.#init.peers(), ...this.#heard.keys()])) this.tell(node);
  }

  tell(node: NodeId, wants?: KeeperWordOf<'here'>['wants']): void {
    const { self, sinceMs, name } = this.#init;
    const peers = this.#init.peers().slice(0, namedMax);
    if (node !== self)
      this.#effects.send(node, { kind: 'here', sinceMs, name, peers, group: this.group, wants });
  }

  askAround(): readonly NodeId[] {
    const { self, peers, trusted } = this.#init;
    const others = trusted.length > 0 ? trusted : [...peers(), ...this.#named].slice(0, knownMax);
    const asked = [...new Set([...(this.group?.keepers ?? []), ...others])].filter((node) => node !== self);
    this.#named.clear();
    for (const node of asked) this.tell(node, 'answer');
    return asked;
  }

  noteHere(from: NodeId, { sinceMs, peers, name }: KeeperWordOf<'here'>, atMs: number): void {
    this.#heard.delete(from);
    this.#heard.set(from, { sinceMs, atMs, name });
    if (this.#heard.size > knownMax) this.#heard.delete(this.#heard.keys().next().value!);
    if (this.#init.peers().length >= namedMax) return;
    for (const node of peers) if (this.#named.size < namedMax) this.#named.add(node);
  }

  nameOf(node: NodeId): string {
    const told = node === this.#init.self ? this.#init.name : this.#heard.get(node)?.name;
    return told ?? nameOfKeeper(this.group, node);
  }

  forget(node: NodeId): void {
    this.#heard.delete(node);
  }

  /** Lists the nodes that could be keepers, including this one, best first. */
  listCandidates(atMs: number): readonly NodeId[] {
    const { self, sinceMs } = this.#init;
    return [...this.#heard, [self, { sinceMs, atMs }] as const]
      .filter(([node, heard]) => atMs - heard.atMs < freshMs && this.isTrusted(node))
      .sort(([a, one], [b, other]) => one.sinceMs - other.sinceMs || compareText(a, b))
      .map(([node]) => node);
  }

  /** Runs one step of the search for an existing group. If none is found, returns the node that should bootstrap it. */
  search(atMs: number): NodeId | undefined {
    if (this.#search === undefined || atMs - this.#search.sinceMs > freshMs)
      this.#search = { sinceMs: atMs, asked: new Set() };
    const { sinceMs, asked } = this.#search;
    for (const node of this.askAround()) asked.add(node);
    // A node that has just started may not have met its neighbours yet.
    const isAnswered =
      [...asked].every((node) => this.#heard.has(node)) && atMs - this.#init.sinceMs >= searchMs;
    return isAnswered || atMs - sinceMs >= searchMs ? this.listCandidates(atMs)[0] : undefined;
  }
}

/** Whether `one` survives when two Raft groups meet: the group that has absorbed the other, or else the older one. */
export function outranks(one: KeeperGroup, other: KeeperGroup): boolean {
  const hasAbsorbed = one.absorbed.includes(other.id);
  return hasAbsorbed === other.absorbed.includes(one.id) ? one.id < other.id : hasAbsorbed;
}
