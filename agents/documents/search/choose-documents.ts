/** Chooses the long documents that a query names, as "Acme's report for 2023" does. */
import { longDocumentMin, type PassageIndex } from '../passage-index.ts';
import type { Scope } from './find-candidates.ts';
import type { Term } from './query-terms.ts';

const chosenMax = 8;
export const C = { cover: 0.6, share: 0.75 };

export interface Choice {
  /** The documents that fit best. */
  readonly documents: readonly number[];
  /** The terms that only name those documents. */
  readonly naming: ReadonlySet<Term>;
  /** How well each document fits those terms, from 0 to 1. */
  readonly fit: ReadonlyMap<number, number>;
}

/** A term names a document if it is in its file name or title. A capitalised word or a number may also be on its cover. */
export function chooseDocuments(
  { db }: PassageIndex,
  query: string,
  terms: readonly Term[],
  scope: Scope,
): Choice | undefined {
  const total = db.count('SELECT count(*) FROM documents');
  const allowed = scope && new Set(scope);
  const marked = new Set(
    query.match(/(?<=\S\s+|^(?=\p{L}+['’]s))[\p{Lu}\d][\p{L}\p{N}]*/gu)?.map((one) => one.toLowerCase()),
  );
  const find = (match: string) => db.column<number>('SELECT rowid FROM covers WHERE covers MATCH ?', match);
  const matches = terms.map((term) => {
    const strengths = new Map([
      ...(marked.has(term.word) ? find(`cover: ${term.match}`) : []).map((id) => [id, C.cover] as const),
      ...find(`name: ${term.match}`).map((id) => [id, 1] as const),
    ]);
    return { term, strengths, weight: Math.log(1 + total / Math.max(1, strengths.size)) };
  });
  const rank = (used: typeof matches) => {
    const sums = new Map<number, number>();
    for (const { strengths, weight } of used)
      for (const [id, strength] of strengths)
        if (allowed?.has(id) ?? true) sums.set(id, (sums.get(id) ?? 0) + weight * strength);
    return [...sums].sort((a, b) => b[1] - a[1] || b[0] - a[0]);
  };
  const ranked = rank(matches);
  const isLong = (id: number) =>
    db.count('SELECT lastId - firstId + 1 FROM documents WHERE id = ?', id) >= longDocumentMin;
  const best = ranked.filter(([, sum]) => sum >= C.share * ranked[0]![1]).slice(0, chosenMax);
  const documents = best.map(([id]) => id).filter(isLong);
  const naming = matches.filter(({ strengths }) => documents.some((id) => strengths.has(id)));
  if (naming.length === 0 || naming.length === terms.length) return undefined;
  const sums = rank(naming);
  return {
    documents,
    naming: new Set(naming.map(({ term }) => term)),
    fit: new Map(sums.map(([id, sum]) => [id, sum / sums[0]![1]])),
  };
}
