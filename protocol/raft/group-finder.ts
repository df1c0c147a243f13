/** What a node knows of the mesh's keepers, and of other nodes that could be: it asks around, and passes news on. */
import type { NodeId } from '../brand.ts';
import { compareText } from '../bytes.ts';
import { keeperBuckets, type StoreReader } from './keeper-disk.ts';
import { type KeeperEffects, type KeeperGroup, type KeeperWordOf, nameOfKeeper } from './messages.ts';

export interface GroupFinderInit {
  readonly self: NodeId;
  readonly name: string;
  /** Since when this node runs. Those that have run longest are chosen first. */
  readonly sinceMs: number;
  /** The nodes that may keep; all when there are none. */
  readonly trusted: readonly NodeId[];
  /** Nodes with an open connection. */
  readonly peers: () => readonly NodeId[];
}

/** A node that answered counts as there for this long. Judgement: a leader asks three times meanwhile. */
const freshMs = 15_000;
/** How long silent neighbours are waited for before a group is founded: older releases never answer. */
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
  /** Neighbours of neighbours, until they are asked. */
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

  /** Keep what is new, and tell the neighbours. */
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

  /** Nodes that could keep, this one too, best first. */
  listCandidates(atMs: number): readonly NodeId[] {
    const { self, sinceMs } = this.#init;
    return [...this.#heard, [self, { sinceMs, atMs }] as const]
      .filter(([node, heard]) => atMs - heard.atMs < freshMs && this.isTrusted(node))
      .sort(([a, one], [b, other]) => one.sinceMs - other.sinceMs || compareText(a, b))
      .map(([node]) => node);
  }

  /** One step of looking for a group. Once nobody turned out to know one, answers with who should found it. */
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

/** Of two groups that meet, the one that took the other over goes on, else the older. */
export function outranks(one: KeeperGroup, other: KeeperGroup): boolean {
  const hasAbsorbed = one.absorbed.includes(other.id);
  return hasAbsorbed === other.absorbed.includes(one.id) ? one.id < other.id : hasAbsorbed;
}
