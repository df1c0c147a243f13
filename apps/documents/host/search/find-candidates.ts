/** Nominates passages for scoring: by BM25 in the full-text index, and by an exact scan of the embeddings. */
import { copiesMax, type DocumentFilter, matchesFilter } from '../../client/index.ts';
import type { PassageIndex } from '../passage-index.ts';

/** Distinct texts from each of the two searches. */
const candidatesMax = 50;
/** Passages with the same text that are nominated, so that a result can list its copies. */
const sameTextMax = copiesMax + 1;
/** Passages that are nominated for one vector. Thousands of table rows may share it. */
const sameVectorMax = 8;
/** BM25 ranks by the rarest terms, up to this many matches. Commoner terms still count in the final score. */
const rankedMatchesMax = 5_000;

/** The ids of the documents to search, or `undefined` for all. */
export type Scope = readonly number[] | undefined;

export interface Counted {
  /** A query of the full-text index. */
  readonly match: string;
  /** The passages that match it. */
  readonly count: number;
}

const inScope = '(?2 IS NULL OR document IN (SELECT value FROM json_each(?2)))';
const toJson = (scope: Scope) => (scope === undefined ? null : JSON.stringify(scope));

export function scopeOf({ db }: PassageIndex, filter: DocumentFilter): Scope {
  const isUnfiltered = (filter.path ?? filter.since ?? filter.until) === undefined;
  if (isUnfiltered) return undefined;
  return db
    .all<{ id: number; file: string; date: string | null }>('SELECT id, file, date FROM documents')
    .filter(({ file, date }) => matchesFilter({ file, date: date ?? undefined }, filter))
    .map(({ id }) => id);
}

export function countMatches({ db }: PassageIndex, match: string): number {
  return db.remember(`count ${match}`, () =>
    db.count('SELECT count(*) FROM words WHERE words MATCH ?', match),
  );
}

/** A query for any of the rarest terms. In a scope, commoner terms are affordable. */
export function matchRarest(index: PassageIndex, terms: readonly Counted[], scope: Scope): string {
  const sql =
    'SELECT total(lastId - firstId + 1) FROM documents WHERE id IN (SELECT value FROM json_each(?))';
  const share = scope === undefined ? 1 : Math.max(0.1, index.db.count(sql, toJson(scope)) / index.size);
  let matchCount = 0;
  return terms
    .filter(({ count }) => count > 0)
    .sort((a, b) => a.count - b.count)
    .filter(({ count }, at) => {
      matchCount += share * count;
      return at === 0 || matchCount <= rankedMatchesMax;
    })
    .map(({ match }) => match)
    .join(' OR ');
}

/** The ids of the passages that match, the best first. */
export function findByWords(
  { db }: PassageIndex,
  match: string,
  scope: Scope,
  limit = candidatesMax,
): readonly number[] {
  if (match === '') return [];
  // The search for amendments repeats its queries for every question about a document.
  if (scope === undefined) {
    return db.remember(`words ${limit} ${match}`, () => rankMatches(db, match, scope, limit));
  }
  return rankMatches(db, match, scope, limit);
}

function rankMatches(db: PassageIndex['db'], match: string, scope: Scope, limit: number): readonly number[] {
  const rows = db.iterate<{ id: number; wording: number }>(
    `SELECT id, wording FROM words CROSS JOIN passages ON id = words.rowid
     WHERE words MATCH ?1 AND ${inScope} ORDER BY bm25(words) LIMIT ${rankedMatchesMax}`,
    match,
    toJson(scope),
  );
  const byText = new Map<number, number[]>();
  for (const { id, wording } of rows) {
    if (!byText.has(wording) && byText.size === limit) break;
    byText.set(wording, [...(byText.get(wording) ?? []), id].slice(0, sameTextMax));
  }
  return [...byText.values()].flat();
}

/** The ids of the passages whose embeddings are nearest. */
export function findByVector(
  { db, vectors }: PassageIndex,
  vector: Int8Array | undefined,
  scope: Scope,
): readonly number[] {
  if (vector === undefined) return [];
  const sql = 'SELECT DISTINCT vector FROM passages WHERE document IN (SELECT value FROM json_each(?))';
  const among = scope && new Set(db.column<number>(sql, toJson(scope)));
  return vectors
    .findNear(vector, candidatesMax, among)
    .flatMap((id) =>
      db.column<number>(
        `SELECT id FROM passages WHERE vector = ?1 AND ${inScope} LIMIT ${sameVectorMax}`,
        id,
        toJson(scope),
      ),
    );
}
