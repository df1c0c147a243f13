/** Follows a question through all sources, without an LLM. Pooling later continues from here, with the agents' notes. */

import type { Checked } from '../../../../../protocol/job/brief.ts';
import type { Evidence, PooledFact } from '../../../../../protocol/job/messages.ts';
import type { PrivateOwner } from '../../../../../protocol/privacy/index.ts';
import { describeWindow, hasBound, hasWhole, isIdentifier } from '../../../../../protocol/sources/index.ts';
import { graphName } from '../../../../sources/client/graph-source.ts';
import { followClues, withoutHolders } from '../follow-clues.ts';
import { isSameFile } from './find.ts';
import { listPassageStarts, listRecordStarts, type Start } from './find-starts.ts';
import type { Clue } from './list-clues.ts';
import { type JobSources, limitLines } from './open-sources.ts';
import { createSourceSearch, type SourceSearch } from './search-sources.ts';

export interface Followed {
  readonly facts: readonly PooledFact[];
  /** The passages that match weakly, if none matches well. They count if they lead to a holder. */
  readonly weakPassages: readonly Evidence[];
  readonly sources: JobSources;
  readonly search: SourceSearch;
  /** What was checked so far, as a job with these facts and private owners may know it. */
  describe(facts: readonly PooledFact[], inJob: readonly PrivateOwner[]): Checked | undefined;
}

export interface FirstPassages {
  /** The best matches of the question. */
  readonly passages: readonly Evidence[];
  /** None of them matches well. */
  readonly isWeak: boolean;
  /** The best has nearly all of the question, so a short number in it is the answer, and no clue. */
  readonly isAnswered: boolean;
  /** The texts that the search found through names, if it has asked every owner for them. */
  readonly linked?: readonly string[] | undefined;
  /** The claims of the knowledge graph that are near the question. */
  readonly claims: readonly Evidence[];
}

/** The other places stay free for the agents' notes. */
const factsMax = 19;
const droppedShownMax = 6;

export async function followSources(
  sources: JobSources,
  question: string,
  first: FirstPassages,
): Promise<Followed> {
  const search = createSourceSearch(sources, question);
  const ofRecords = await listRecordStarts(sources, question);
  // A small log is also a document, whose passages mix many records.
  const passages = first.passages.filter(
    (one) => !ofRecords.starts.some(({ find }) => isSameFile(find.fact, one)),
  );
  const ofPassages = listPassageStarts(passages, question, first.isWeak);
  const ofClaims = listPassageStarts(first.claims, question, true);
  // Documents ignore the window, so records come first in one.
  const all =
    first.isWeak || hasBound(sources.window)
      ? [...ofRecords.starts, ...ofPassages, ...ofClaims]
      : [...ofPassages, ...ofRecords.starts, ...ofClaims];
  const starts = all
    .filter(({ find }, at) => all.findIndex((one) => one.find.fact.text === find.fact.text) === at)
    .slice(0, factsMax);
  for (const { find, strength } of starts) {
    // A plain lookup should not ask the same folders for the same names twice.
    const isSettled = ({ text, isName }: Clue) =>
      isName &&
      (first.isAnswered || /^\p{Lu}/u.test(text)) &&
      first.linked?.every((one) => one === find.fact.text || !hasWhole(one, text));
    const clues = sources.hasRecords ? find.clues : find.clues.filter((clue) => !isSettled(clue));
    search.addSeed({ ...find, clues }, strength);
  }

  const { facts: found } = await followClues(
    { ...withoutHolders, search: (facts, from) => search.step(facts, from, factsMax - facts.length) },
    starts.map(({ find }) => ({ fact: find.fact })),
  );
  const { kept, main } = judgeBranches(found, starts, sources);
  search.finish(found, kept);
  const facts = kept.map((fact) => ({
    ...fact,
    ...(fact.clue !== undefined && { clue: kept.indexOf(found[fact.clue]!) }),
    ...(!main.has(fact) && { isAside: true }),
  }));

  function describe(shown: readonly PooledFact[], inJob: readonly PrivateOwner[]): Checked | undefined {
    const { answered, unanswered, notices, gaps = [], hasRecords } = sources.describe(inJob);
    const isTimed = hasBound(sources.window);
    const hasFollowed = shown.some(({ link, by }) => link !== undefined || by === graphName);
    if (!hasFollowed && !sources.hasRecords && !isTimed && unanswered.length === 0) return undefined;

    const dropped = [...search.listDropped(shown)].map(
      ([reason, clues]) => `${limitLines(clues, droppedShownMax).join(', ')} (${reason})`,
    );
    const untimed =
      isTimed && !sources.hasRecords ? ['No source has times, so the window selected nothing.'] : [];
    return {
      answered,
      unanswered,
      notices: [...notices, ...limitLines(ofRecords.notices), ...untimed],
      gaps: [...untimed, ...gaps],
      hasRecords,
      dropped: limitLines(dropped, droppedShownMax),
      ...(isTimed && { window: describeWindow(sources.window) }),
    };
  }

  const weakPassages = first.isWeak ? ofPassages.map(({ find }) => find.fact) : [];
  return { facts, weakPassages, sources, search, describe };
}

/**
 * Documents share many names by chance. So a branch counts if it has a record or an identifier. A longer chain of names
 * is kept as an aside, which a small LLM does not get, and which never makes a job private.
 */
function judgeBranches(facts: readonly PooledFact[], starts: readonly Start[], sources: JobSources) {
  const pathTo = (fact: PooledFact): PooledFact[] =>
    fact.clue === undefined ? [fact] : [...pathTo(facts[fact.clue]!), fact];
  const isSure = (fact: PooledFact) =>
    fact.link === undefined
      ? starts.some(({ find, isTentative }) => find.fact.text === fact.text && !isTentative)
      : isIdentifier(fact.link) || fact.isRecord === true;

  const paths = facts.map(pathTo);
  const main = new Set(paths.filter((path) => path.some(isSure)).flat());
  const asides = paths
    .filter((path) => new Set(path.map(({ by }) => by)).size > 2 && !path.some(sources.isPrivate))
    .flat();
  return { main, kept: facts.filter((fact) => main.has(fact) || asides.includes(fact)) };
}
