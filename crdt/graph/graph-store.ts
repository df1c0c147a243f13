/**
 * The port that holds the graph's view. A node implements it in SQLite, and the simulator and browsers use
 * `heap-graph-store.ts`. A write is visible at once.
 */
import type { Did } from '../../protocol/brand.ts';
import { compareText } from '../../protocol/bytes.ts';
import { toCanonicalJson } from '../../protocol/signing/canonical.ts';
import { createdAt, type EntityNode, type EntityStatus, type Relation } from './graph-entity.ts';
import type { EntityType } from './graph-entry.ts';

export interface GraphStore {
  readonly entities: EntityTable;
  readonly relations: RelationTable;
  /** The table of JSON values with this name. */
  groups<Value>(name: string): Groups<Value>;
}

export interface EntityFilter {
  readonly types?: readonly EntityType[] | undefined;
  readonly authors?: readonly Did[] | undefined;
  readonly statuses?: readonly EntityStatus[] | undefined;
  readonly subject?: string | undefined;
  readonly predicate?: string | undefined;
  readonly thread?: string | undefined;
  /** Matches entities that have all these tags. */
  readonly tags?: readonly string[] | undefined;
  /** For paging: matches only greater ids. */
  readonly after?: string | undefined;
  /** Bounds on the creation time, in ms. */
  readonly fromMs?: number | undefined;
  readonly toMs?: number | undefined;
}

/** A filter with the conditions that conflict detection needs. */
export interface EntitySelection extends EntityFilter {
  readonly hasValue?: true;
  /** The author has written no retraction. */
  readonly isUnretracted?: true;
  /** A bound on the time of the entity's frame. */
  readonly writtenAfterMs?: number;
  /** @see polarSubjectOf */
  readonly polarSubject?: string;
}

export interface EntityTable {
  readonly size: number;
  get(id: string): EntityNode | undefined;
  has(id: string): boolean;
  keys(): Iterable<string>;
  values(): Iterable<EntityNode>;
  set(id: string, node: EntityNode): void;
  setStatus(id: string, status: EntityStatus): void;
  delete(id: string): void;
  /** The first matching ids, in their order. */
  select(selection: EntitySelection, limit?: number): string[];
  /** The ids of the entities that were created last. */
  selectNewest(limit: number): string[];
  /** One matching id for each subject and predicate, in no particular order. Retracted claims do not match. */
  selectOnePerTopic(selection: EntitySelection, limit: number): string[];
  /** The claims of a value that were written last. */
  latestValues(subject: string, predicate: string, limit: number): string[];
  hasSeveralValues(subject: string, predicate: string): boolean;
  /** Each subject and predicate that has several values. */
  listSeveralValues(): readonly (readonly [subject: string, predicate: string])[];
}

export interface RelationSelection {
  readonly kinds?: readonly string[] | undefined;
  readonly withRetracted?: boolean;
  readonly limit?: number;
}

/** Relations by `<author>/<key>`. */
export interface RelationTable {
  get(id: string): Relation | undefined;
  /** The id must be new. */
  add(id: string, relation: Relation): void;
  delete(id: string): void;
  /** The relations that have the entity at this end, in no particular order. */
  at(end: 'from' | 'to', entity: string, selection?: RelationSelection): Relation[];
  /** The relations that are not retracted, in the order of their ids. */
  list(kind: string | undefined, after: string, limit: number): Relation[];
  count(kind: string | undefined): number;
}

/** Small maps, each under the name of its group. */
export interface Groups<Value> {
  get(group: string): ReadonlyMap<string, Value>;
  set(group: string, key: string, value: Value): void;
  delete(group: string, key: string): void;
  /** The groups that are not empty. */
  names(): readonly string[];
}

/** The canonical text of a claim's value, if it can conflict with other values. */
export function valueTextOf({ body, cutOff }: EntityNode): string | undefined {
  return body.value === undefined || cutOff !== undefined ? undefined : toCanonicalJson(body.value);
}

/** For a claim with a polarity: its subject, or the empty text. */
export function polarSubjectOf({ body, cutOff }: EntityNode): string | undefined {
  return body.polarity === undefined || cutOff !== undefined ? undefined : (body.subject ?? '');
}

/** Defines what a selection matches. */
export function isSelected(id: string, node: EntityNode, wanted: EntitySelection): boolean {
  const { body, author, mark, status } = node;
  if (wanted.statuses !== undefined && !wanted.statuses.includes(status)) return false;
  if (wanted.types !== undefined && !wanted.types.includes(body.type)) return false;
  if (wanted.authors !== undefined && !wanted.authors.includes(author)) return false;
  if (wanted.subject !== undefined && body.subject !== wanted.subject) return false;
  if (wanted.predicate !== undefined && body.predicate !== wanted.predicate) return false;
  if (wanted.thread !== undefined && body.thread !== wanted.thread) return false;
  if (wanted.tags?.some((tag) => !body.tags?.includes(tag))) return false;
  if (wanted.after !== undefined && compareText(id, wanted.after) <= 0) return false;

  if (wanted.hasValue && (body.value === undefined || node.cutOff !== undefined)) return false;
  if (wanted.isUnretracted && node.retraction !== undefined) return false;
  if (wanted.writtenAfterMs !== undefined && mark.at <= wanted.writtenAfterMs) return false;
  if (wanted.polarSubject !== undefined && polarSubjectOf(node) !== wanted.polarSubject) return false;

  const at = createdAt(body, mark);
  return at >= (wanted.fromMs ?? 0) && at <= (wanted.toMs ?? Number.POSITIVE_INFINITY);
}
