/** What was believed at an earlier time. Only the part of the graph that a query needs is rebuilt, in memory. */
import type { Did } from '../../protocol/brand.ts';
import { compareText } from '../../protocol/bytes.ts';
import type { EntryChange } from '../replica/replica-types.ts';
import { closingKinds } from './closing.ts';
import { createdAt, entityId, entryOfEntity } from './graph-entity.ts';
import { readRelation } from './graph-entry.ts';
import { type GraphFilter, matches, namedBy } from './graph-queries.ts';
import type { GraphView } from './graph-view.ts';

/** The entries that one query reads. From disk, that takes about a second. */
const readMax = 40_000;
const rewrittenMax = 4_000;
const pageIds = 128;

export interface EntryPlace {
  readonly author: Did;
  readonly key: string;
}

/** All writes of a space, including replaced ones. */
export interface EditHistory {
  /** The writes of one key, the oldest first. */
  versions(place: EntryPlace): readonly EntryChange[];
  /** The claims, relations, attestations and retractions that were changed or deleted after a time. */
  rewrittenAfter(atMs: number, limit: number): readonly EntryPlace[];
  /** The latest writes, the oldest first, and the number of all writes. */
  latest(limit: number): { readonly changes: readonly EntryChange[]; readonly total: number };
}

export interface EarlierViewComponents {
  readonly present: GraphView;
  readonly history: EditHistory;
  /** Applies the scopes, and opens sealed texts. */
  readonly open: (change: EntryChange) => EntryChange;
}

export class EarlierView {
  readonly view: GraphView;
  /** The entities that the present view may not list as they were. */
  readonly changed: readonly string[];
  /** A limit was reached, so results may be missing or have the wrong status. */
  isCut: boolean;
  readonly #parts: EarlierViewComponents;
  readonly #atMs: number;
  readonly #read = new Map<string, EntryChange | undefined>();
  readonly #readGroups = new Set<string>();

  constructor(parts: EarlierViewComponents, atMs: number) {
    this.#parts = parts;
    this.#atMs = atMs;
    this.view = parts.present.createEmpty();

    const rewritten = parts.history.rewrittenAfter(atMs, rewrittenMax + 1);
    this.isCut = rewritten.length > rewrittenMax;
    for (const place of [...parts.present.conflicts.listVotes(), ...rewritten]) this.#readEntry(place);

    const changed = rewritten.flatMap((place) => {
      if (place.key.startsWith('r/')) return this.#readRelation(place);
      return place.key.startsWith('e/') ? [entityId(place.author, place.key)] : [];
    });
    this.changed = [...new Set(changed)];
    for (const id of this.changed) this.#readClaim(id);
  }

  /** A filter of the present view that matches all unchanged entities which matched `filter` then. */
  widen(filter: GraphFilter): GraphFilter {
    const { statuses, relation, ...rest } = filter;
    const ids = namedBy(this.#parts.present, filter, true);
    return { ...rest, ...(ids && { ids }), toMs: Math.min(this.#atMs, filter.toMs ?? this.#atMs) };
  }

  /** The first ids that matched then, in their order. */
  select(filter: GraphFilter, limit: number): string[] {
    const wide = this.widen(filter);
    if (wide.ids !== undefined) return this.keep([...wide.ids, ...this.changed], filter).slice(0, limit);

    const found: string[] = [];
    for (let { after } = filter; found.length < limit;) {
      const ids = this.#parts.present.nodes.select({ ...wide, after }, pageIds);
      found.push(...this.keep(ids, filter));
      if (ids.length < pageIds || this.#isSpent()) break;
      after = ids.at(-1);
    }
    return [...new Set([...found, ...this.keep(this.changed, filter)])].sort(compareText).slice(0, limit);
  }

  /** Rebuilds these entities with all that decides their status, and returns those that matched then. */
  keep(ids: readonly string[], filter: GraphFilter): string[] {
    const { statuses, relation, ...ofContent } = filter;
    return [...new Set(ids)].sort(compareText).filter((id) => {
      this.#readClaim(id);
      if (!matches(this.view, id, ofContent)) return false;

      this.#readAround(id, relation === undefined ? [] : [relation.kind]);
      return matches(this.view, id, filter);
    });
  }

  #readAround(id: string, moreKinds: readonly string[]): void {
    const { store, nodes } = this.#parts.present;
    const selection = {
      kinds: ['contradicts', ...closingKinds, ...moreKinds],
      withRetracted: true,
      limit: readMax,
    };
    const relations = [
      ...store.relations.at('from', id, selection),
      ...store.relations.at('to', id, selection),
    ];
    for (const end of relations.flatMap((relation) => this.#readRelation(relation))) this.#readClaim(end);

    const { subject, predicate, polarity } = this.view.nodes.get(id)!.body;
    const groups = [
      ...(subject !== undefined && predicate !== undefined ? [{ subject, predicate }] : []),
      ...(polarity === undefined ? [] : [{ polarSubject: subject ?? '' }]),
    ];
    for (const group of groups) {
      const name = JSON.stringify(group);
      if (this.#readGroups.has(name)) continue;

      this.#readGroups.add(name);
      for (const rival of nodes.select({ ...group, toMs: this.#atMs }, readMax)) this.#readClaim(rival);
    }
  }

  #readClaim(id: string): void {
    const { author, key } = entryOfEntity(id);
    this.#readEntry({ author, key: `x/${key}` });
    if (this.#readEntry({ author, key }) === undefined) return;

    for (const attestation of this.#parts.present.attestations.get(id).values()) this.#readEntry(attestation);
  }

  /** Returns the relation's ends at that time. */
  #readRelation({ author, key }: EntryPlace): string[] {
    this.#readEntry({ author, key: `x/${key}` });
    const body = readRelation(this.#readEntry({ author, key })?.value);
    return body === undefined ? [] : [body.from, body.to];
  }

  #readEntry(place: EntryPlace): EntryChange | undefined {
    const name = `${place.author}/${place.key}`;
    if (this.#read.has(name) || this.#isSpent()) return this.#read.get(name);

    const version = this.#parts.history.versions(place).findLast((change) => timeOf(change) <= this.#atMs);
    this.#read.set(name, version);
    if (version !== undefined) this.view.apply([this.#parts.open(version)]);
    return version;
  }

  #isSpent(): boolean {
    const isSpent = this.#read.size >= readMax;
    this.isCut ||= isSpent;
    return isSpent;
  }
}

/** An entry's own time survives compaction, but the time of its frame does not. */
function timeOf({ value, mark }: EntryChange): number {
  const at = (value as { readonly at?: unknown } | null | undefined)?.at;
  return createdAt(typeof at === 'number' ? { at } : {}, mark);
}
