/** Hybrid search in one owner's index: chooses the documents that the query names, nominates passages and scores them. */
import {
  type DocumentChoice,
  findTitlesIn,
  mergeCopies,
  relevantScoreMin,
  type ScoredExcerpt,
  type SourceSearchInit,
  tableName,
  titleBonus,
} from '../../client/index.ts';
import type { PassageIndex } from '../passage-index.ts';
import { chooseDocuments } from './choose-documents.ts';
import { findByVector, findByWords, matchRarest, type Scope, scopeOf } from './find-candidates.ts';
import { findLead, linkCandidatesMax, weighNames } from './name-links.ts';
import { type Term, weighTerms } from './query-terms.ts';
import type { RecentSearches } from './recent-searches.ts';
import { type Candidate, type EmbedQuery, loadCandidates, scoreMatch } from './score-candidates.ts';
import { searchReferences } from './search-references.ts';
import { dropWords } from './words.ts';

/** The best passages that say how a second search can continue from them. */
const leadsMax = 3;
// The weights in this folder were chosen on questions of MuSiQue, and of Docugami's quarterly reports.
/** In a chosen document, the factor makes up for the matching words that were taken out of the query. */
const chosen = { factor: 1.15, headingBonus: 0.1 };
const samePageFactor = 0.85;
const weakRowsMax = 2;

export interface Scored {
  readonly candidate: Candidate;
  readonly score: number;
  readonly link?: string;
  readonly choice?: DocumentChoice;
}

/** The best passages first. */
export async function searchPassages(
  index: PassageIndex,
  query: string,
  init: SourceSearchInit = {},
  embed: EmbedQuery = async () => undefined,
  recent?: RecentSearches<readonly Scored[]>,
): Promise<readonly ScoredExcerpt[]> {
  const scope = scopeOf(index, init);
  const limit = init.limit ?? 10;
  function withOpening(passage: ScoredExcerpt): ScoredExcerpt {
    const opening = index.db.remember(`opening ${passage.file}`, () => index.readOpening(passage.file));
    return passage.text.replaceAll(/^#+ /gm, '').replaceAll(/\n+/g, '\n').includes(opening.slice(-80))
      ? passage
      : { ...passage, opening };
  }
  if (init.about !== undefined) {
    return (await searchReferences(index, init.about, { scope, embed })).slice(0, limit).map(withOpening);
  }
  const terms = weighTerms(index, query);
  const search = { index, query, terms, scope, embed };
  const scoreAll = () =>
    init.names === undefined ? searchDirectly(search) : searchNames(search, init.names);
  const scored = await (recent?.reuse(index.db, [query, scope, init.names], scoreAll) ?? scoreAll());
  const stems = new Map(scored.map(({ candidate }) => [candidate.excerpt.text, candidate.stems]));
  const merged = mergeCopies(
    limitWeakRows(spreadOverPages(scored)).map(({ candidate, score, ...rest }) => ({
      ...candidate.excerpt,
      ...rest,
      score: Math.round(Math.max(0, Math.min(1, score)) * 1_000) / 1_000,
    })),
    limit,
  );
  return merged.map(withOpening).map((passage, at) => {
    const known = [query, ...(init.names ?? [])].join('\n');
    const lead =
      at < leadsMax ? findLead(index, passage, stems.get(passage.text)!, { query, known, terms }) : undefined;
    return lead === undefined ? passage : { ...passage, lead };
  });
}

interface Search {
  readonly index: PassageIndex;
  readonly query: string;
  readonly terms: readonly Term[];
  readonly scope: Scope;
  readonly embed: EmbedQuery;
}

async function searchDirectly(search: Search): Promise<readonly Scored[]> {
  const { index, query, terms, scope, embed } = search;
  const choice = chooseDocuments(index, terms, scope);
  const isChosen = choice.documents.length > 0;
  const innerTerms = terms.filter((term) => !choice.naming.has(term));
  const naming = new Set([...choice.naming].map(({ word }) => word));
  const innerQuery = dropWords(query, (word) => naming.has(word));
  const [vector, innerVector] = await Promise.all([embed(query), isChosen ? embed(innerQuery) : undefined]);
  const nominate = (used: readonly Term[], near: Int8Array | undefined, within: Scope) => [
    ...findByWords(index, matchRarest(index, used, within), within),
    ...findByVector(index, near, within),
  ];
  const candidates = loadCandidates(index, [
    ...(isChosen ? nominate(innerTerms, innerVector, choice.documents) : []),
    ...nominate(terms, vector, scope),
  ]);
  const isNamed = findTitlesIn(query);
  const isHeadingNamed = findTitlesIn(innerQuery);
  const scoreInside = (candidate: Candidate) =>
    chosen.factor *
    (scoreMatch(index, candidate, innerTerms, innerVector) +
      (isHeadingNamed(candidate.excerpt) ? chosen.headingBonus : 0));
  const scoreOutside = (candidate: Candidate) =>
    scoreMatch(index, candidate, terms, vector) + (isNamed(candidate.excerpt) ? titleBonus : 0);
  const inside = new Map(
    candidates
      .filter(({ document }) => choice.documents.includes(document))
      .map((candidate) => [candidate, scoreInside(candidate)]),
  );
  // `scoreInside` ignores the query words that selected the document. If only those words match, as a customer's name
  // does in a ledger, raise the document's passages until the best has the score that the whole query gives.
  const best = Math.max(...inside.values());
  const lift = best < relevantScoreMin ? Math.max(best, ...[...inside.keys()].map(scoreOutside)) - best : 0;
  return candidates.map((candidate) => {
    const score = inside.has(candidate) ? inside.get(candidate)! + lift : scoreOutside(candidate);
    const fit = choice.fit(candidate.document, candidate.stems);
    return fit === undefined
      ? { candidate, score }
      : { candidate, score: score * fit, choice: choice.summary };
  });
}

/** The second search: passages that contain one of the names, scored by that name and by the rest of the question. */
async function searchNames(
  { index, query, terms, scope, embed }: Search,
  given: readonly string[],
): Promise<readonly Scored[]> {
  const names = weighNames(index, given);
  if (names.match === '') return [];
  const vector = query === '' ? undefined : await embed(query);
  const rest = matchRarest(index, terms, scope);
  const candidates = loadCandidates(index, [
    ...names.listTitled(scope),
    ...findByWords(index, names.match, scope, linkCandidatesMax),
    ...(rest === '' ? [] : findByWords(index, `(${names.match}) AND (${rest})`, scope, linkCandidatesMax)),
  ]);
  return candidates.flatMap((candidate) => {
    const best = names.findBest(candidate.excerpt, candidate.stems);
    if (best === undefined) return [];
    const score = (best.strength + scoreMatch(index, candidate, terms, vector)) / 2;
    return [{ candidate, score, link: best.name }];
  });
}

/** A further passage of the same page tells less than the best passage of another page. */
function spreadOverPages(scored: readonly Scored[]): readonly Scored[] {
  const seen = new Set<string>();
  return scored
    .toSorted((a, b) => b.score - a.score)
    .map((match) => {
      const { document, excerpt } = match.candidate;
      const page = `${document} ${excerpt.page}`;
      const isFurther = excerpt.page !== undefined && seen.has(page);
      seen.add(page);
      return isFurther ? { ...match, score: match.score * samePageFactor } : match;
    });
}

/** All parts of a large table match weakly alike, and would push every other file out of the results. The best come first. */
function limitWeakRows(scored: readonly Scored[]): readonly Scored[] {
  const counts = new Map<string, number>();
  const weakMax = Math.min(relevantScoreMin, (scored[0]?.score ?? 0) / 2);
  return scored.filter(({ candidate: { excerpt }, score }) => {
    if (score >= weakMax || !tableName.test(excerpt.file)) return true;
    counts.set(excerpt.file, (counts.get(excerpt.file) ?? 0) + 1);
    return counts.get(excerpt.file)! <= weakRowsMax;
  });
}
