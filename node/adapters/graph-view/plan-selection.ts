/** Turns a selection of entities into SQL, and chooses its index. SQLite cannot know which values are rare. */
import type { SQLInputValue } from 'node:sqlite';
import { type EntitySelection, entityTypes } from '../../../crdt/graph/index.ts';
import { digestOf, escapeKey, type ViewDatabase } from './view-database.ts';

export interface Condition {
  readonly sql: string;
  readonly values: readonly SQLInputValue[];
}

/** A condition that an index can evaluate alone. */
interface Lookup extends Condition {
  readonly index?: string;
}

const among = (column: string, values: readonly string[]): Condition => ({
  sql: `${column} IN (${values.map(() => '?')})`,
  values,
});

const allOf = (conditions: readonly Condition[]): Condition => ({
  sql: conditions.map(({ sql }) => sql).join(' AND ') || 'TRUE',
  values: conditions.flatMap(({ values }) => values),
});

function listLookups(selection: EntitySelection): Lookup[] {
  const { types, statuses, authors, tags = [], fromMs, toMs, after, writtenAfterMs } = selection;
  const lookups: Lookup[] = [];

  for (const column of ['subject', 'thread', 'polarSubject', 'predicate'] as const) {
    const text = selection[column];
    if (text !== undefined) {
      lookups.push({ index: `${column}Index`, sql: `${column} = ?`, values: [digestOf(text)] });
    }
  }

  if (fromMs !== undefined || toMs !== undefined) {
    lookups.push({
      index: 'timeIndex',
      sql: 'at BETWEEN ? AND ?',
      values: [fromMs ?? 0, toMs ?? Number.MAX_SAFE_INTEGER],
    });
  }
  if (types !== undefined || statuses !== undefined) {
    const ofStatus = statuses === undefined ? [] : [among('status', statuses)];
    lookups.push({ index: 'typeIndex', ...allOf([among('type', types ?? entityTypes), ...ofStatus]) });
  }
  if (authors !== undefined) {
    lookups.push({ index: 'authorIndex', ...among('author', authors.map(digestOf)) });
  }
  for (const tag of tags) {
    lookups.push({ index: 'tagsIndex', sql: 'tags IS NOT NULL AND instr(tags, ?)', values: [digestOf(tag)] });
  }

  if (after !== undefined) lookups.push({ sql: 'id > ?', values: [escapeKey(after)] });
  if (writtenAfterMs !== undefined) lookups.push({ sql: 'writtenAt > ?', values: [writtenAfterMs] });
  if (selection.hasValue) lookups.push({ sql: 'value IS NOT NULL', values: [] });
  if (selection.isUnretracted) lookups.push({ sql: 'isRetracted = 0', values: [] });
  return lookups;
}

export function toCondition(selection: EntitySelection): Condition {
  return allOf(listLookups(selection));
}

/** The index that narrows a selection to at most `limit` rows, or to one subject and predicate, if there is one. */
export function findNarrowIndex(
  database: ViewDatabase,
  selection: EntitySelection,
  limit: number,
): string | undefined {
  if (selection.polarSubject !== undefined) return 'polarSubjectIndex';
  if (selection.subject !== undefined && selection.predicate !== undefined) {
    if (selection.hasValue && selection.writtenAfterMs !== undefined) return 'latestIndex';
    return selection.isUnretracted ? 'unretractedIndex' : 'subjectIndex';
  }

  return listLookups(selection).find(({ index, sql, values }) => {
    if (index === undefined) return false;
    const beyond = `SELECT 1 FROM entities INDEXED BY ${index} WHERE ${sql} LIMIT 1 OFFSET ?`;
    return database.value(beyond, ...values, limit) === undefined;
  })?.index;
}
