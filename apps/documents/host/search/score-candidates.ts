/** Loads nominated passages, and scores them against a query. */
import {
  compareQuantized,
  measureCoverage,
  type Stemmed,
  scoreInSpace,
} from '../../../../discovery/internal.ts';
import type { PassageIndex, StoredPassage } from '../passage-index.ts';
import { stemPassages, type Term } from './query-terms.ts';

/** Returns the embedding of a query, or `undefined` if the search must use words alone. */
export type EmbedQuery = (text: string) => Promise<Int8Array | undefined>;

export interface Candidate extends StoredPassage {
  readonly stems: Stemmed;
}

const loadedMax = 500;
/** The searches for one question load mostly the same passages. A passage never changes, and no id is used twice. */
const loadedByIndex = new WeakMap<PassageIndex, Map<number, Candidate>>();

/** `ids` must be passages that the index holds now. */
export function loadCandidates(index: PassageIndex, ids: readonly number[]): readonly Candidate[] {
  const loaded = loadedByIndex.get(index) ?? new Map<number, Candidate>();
  loadedByIndex.set(index, loaded);
  if (loaded.size > loadedMax) loaded.clear();
  const wanted = [...new Set(ids)];
  const passages = index.get(wanted.filter((id) => !loaded.has(id)));
  const stems = stemPassages(passages.map(({ excerpt }) => excerpt));
  for (const [at, passage] of passages.entries()) loaded.set(passage.id, { ...passage, stems: stems[at]! });
  return wanted.flatMap((id) => loaded.get(id) ?? []);
}

export function scoreMatch(
  { vectors }: PassageIndex,
  candidate: Candidate,
  terms: readonly Term[],
  query: Int8Array | undefined,
): number {
  // Until a passage is embedded, the start of its page or section stands in for it.
  const own = query && (vectors.get(candidate.vector) ?? vectors.get(candidate.sectionVector));
  return scoreInSpace(vectors.space)(
    measureCoverage(candidate.stems, terms),
    own && compareQuantized(query, own),
  );
}
