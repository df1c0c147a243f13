/** The graph's view in memory, for the simulator, browsers and small spaces. */
import { compareText } from '../../protocol/bytes.ts';
import { createdAt, type EntityNode, type EntityStatus, type Relation } from './graph-entity.ts';
import {
  type EntitySelection,
  type EntityTable,
  type GraphStore,
  type Groups,
  isSelected,
  polarSubjectOf,
  type RelationSelection,
  type RelationTable,
  valueTextOf,
} from './graph-store.ts';
import { SubjectIndex } from './subject-index.ts';

const claimTypes: ReadonlySet<string> = new Set(['fact', 'hypothesis', 'solution', 'intention', 'message']);
const emptyGroup: ReadonlyMap<string, never> = new Map<string, never>();

export class HeapGraphStore implements GraphStore {
  readonly entities = new HeapEntities();
  readonly relations = new HeapRelations();
  readonly #tables = new Map<string, Groups<unknown>>();

  groups<Value>(name: string): Groups<Value> {
    if (!this.#tables.has(name)) this.#tables.set(name, new HeapGroups());
    return this.#tables.get(name) as Groups<Value>;
  }
}

class HeapGroups<Value> implements Groups<Value> {
  #groups: Map<string, Map<string, Value>> | undefined;

  get(group: string): ReadonlyMap<string, Value> {
    return this.#groups?.get(group) ?? emptyGroup;
  }

  set(group: string, key: string, value: Value): void {
    this.#groups ??= new Map();
    this.#groups.set(group, (this.#groups.get(group) ?? new Map()).set(key, value));
  }

  delete(group: string, key: string): void {
    const values = this.#groups?.get(group);
    values?.delete(key);
    if (values?.size === 0) this.#groups?.delete(group);
  }

  names(): readonly string[] {
    return [...(this.#groups?.keys() ?? [])];
  }
}

class HeapEntities extends Map<string, EntityNode> implements EntityTable {
  readonly #subjects = new SubjectIndex((id) => this.get(id)?.body);
  /** Only the rare types are indexed, so that listing needs and gaps takes no full scan. */
  readonly #byType = new HeapGroups<true>();
  readonly #polar = new HeapGroups<true>();

  override set(id: string, node: EntityNode): this {
    this.#unlist(id);
    this.#subjects.add(id, node.body);
    if (!claimTypes.has(node.body.type)) this.#byType.set(node.body.type, id, true);

    const polarSubject = polarSubjectOf(node);
    if (polarSubject !== undefined) this.#polar.set(polarSubject, id, true);
    return super.set(id, node);
  }

  override delete(id: string): boolean {
    this.#unlist(id);
    return super.delete(id);
  }

  #unlist(id: string): void {
    const body = this.get(id)?.body;
    if (body === undefined) return;

    this.#subjects.remove(id, body);
    this.#byType.delete(body.type, id);
    this.#polar.delete(body.subject ?? '', id);
  }

  setStatus(id: string, status: EntityStatus): void {
    this.get(id)!.status = status;
  }

  select(selection: EntitySelection, limit = Number.POSITIVE_INFINITY): string[] {
    const ids: string[] = [];
    for (const id of this.#candidates(selection)) if (isSelected(id, this.get(id)!, selection)) ids.push(id);
    return ids.length === 0 ? ids : ids.sort(compareText).slice(0, limit);
  }

  selectNewest(limit: number): string[] {
    const timeOf = (id: string) => createdAt(this.get(id)!.body, this.get(id)!.mark);
    return [...this.keys()].sort((a, b) => timeOf(b) - timeOf(a)).slice(0, limit);
  }

  selectOnePerTopic(selection: EntitySelection, limit: number): string[] {
    const byTopic = new Map<string, string>();
    for (const id of this.select({ ...selection, isUnretracted: true })) {
      const { subject, predicate } = this.get(id)!.body;
      if (subject !== undefined && predicate !== undefined) {
        byTopic.set(JSON.stringify([subject, predicate]), id);
      }
    }
    return [...byTopic.values().take(limit)];
  }

  #candidates({ subject, predicate, polarSubject, types }: EntitySelection): Iterable<string> {
    if (subject !== undefined && predicate !== undefined) return this.#subjects.find(subject, predicate);
    if (polarSubject !== undefined) return this.#polar.get(polarSubject).keys();
    if (types === undefined || types.some((type) => claimTypes.has(type))) return this.keys();
    return [...new Set(types)].flatMap((type) => [...this.#byType.get(type).keys()]);
  }

  latestValues(subject: string, predicate: string, limit: number): string[] {
    return this.select({ subject, predicate, hasValue: true })
      .sort((a, b) => this.get(b)!.mark.at - this.get(a)!.mark.at)
      .slice(0, limit);
  }

  hasSeveralValues(subject: string, predicate: string): boolean {
    const ids = this.#subjects.find(subject, predicate);
    if (ids.length < 2) return false;

    let first: string | undefined;
    return ids.some((id) => {
      const value = valueTextOf(this.get(id)!);
      first ??= value;
      return value !== undefined && value !== first;
    });
  }

  listSeveralValues(): readonly (readonly [string, string])[] {
    return this.#subjects.shared().filter((pair) => this.hasSeveralValues(...pair));
  }
}

class HeapRelations implements RelationTable {
  readonly #all = new Map<string, Relation>();
  readonly #ends = { from: new HeapGroups<Relation>(), to: new HeapGroups<Relation>() };

  get(id: string): Relation | undefined {
    return this.#all.get(id);
  }

  add(id: string, relation: Relation): void {
    this.#all.set(id, relation);
    this.#ends.from.set(relation.body.from, id, relation);
    this.#ends.to.set(relation.body.to, id, relation);
  }

  delete(id: string): void {
    const body = this.get(id)?.body;
    if (body === undefined) return;

    this.#all.delete(id);
    this.#ends.from.delete(body.from, id);
    this.#ends.to.delete(body.to, id);
  }

  at(
    end: 'from' | 'to',
    entity: string,
    { kinds, withRetracted, limit }: RelationSelection = {},
  ): Relation[] {
    const relations = this.#ends[end].get(entity);
    if (relations.size === 0) return [];

    return [...relations.values()]
      .filter(
        ({ body, isRetracted }) => (withRetracted || !isRetracted) && (kinds?.includes(body.kind) ?? true),
      )
      .slice(0, limit);
  }

  list(kind: string | undefined, after: string, limit: number): Relation[] {
    return this.#live(kind)
      .filter(([id]) => id > after)
      .sort(([a], [b]) => compareText(a, b))
      .slice(0, limit)
      .map(([, relation]) => relation);
  }

  count(kind: string | undefined): number {
    return this.#live(kind).length;
  }

  #live(kind: string | undefined): [string, Relation][] {
    return [...this.#all].filter(
      ([, relation]) => !relation.isRetracted && (kind === undefined || relation.body.kind === kind),
    );
  }
}
