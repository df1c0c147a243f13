/** Follows a question through all sources, without an LLM. Pooling later continues from here, with the agents' notes. */

import type { Checked } from '../../../protocol/job/brief.ts';
import type { Evidence, PooledFact } from '../../../protocol/job/messages.ts';
import type { PrivateOwner } from '../../../protocol/privacy/index.ts';
import { describeWindow, hasBound, hasWhole } from '../../../protocol/sources/index.ts';
import { listNames } from '../client/describe-coverage.ts';
import { graphName } from '../client/graph-source.ts';
import { isSameFile } from './find.ts';
import { type FirstTexts, findStarts, type Start } from './find-starts.ts';
import { createSourceSearch, type SourceSearch } from './follow-step.ts';
import { limitLines } from './job-coverage.ts';
import type { Clue } from './list-clues.ts';
import type { JobSources } from './open-sources.ts';

export interface Followed {
  readonly facts: readonly PooledFact[];
  /** The passages that match weakly, if no passage matches well. These passages count if they lead to a holder. */
  readonly weakPassages: readonly Evidence[];
  readonly sources: JobSources;
  readonly search: SourceSearch;
  /** Describes the checks so far, as far as a job with these facts and private owners may know of them. */
  describe(facts: readonly PooledFact[], inJob: readonly PrivateOwner[]): Checked | undefined;
}

export interface FirstPassages extends FirstTexts {
  /** The best has nearly all of the question, so a short number in it is the answer, and no clue. */
  readonly isAnswered: boolean;
  /** The texts that the search found through names, if it has asked every owner for them. */
  readonly linked?: readonly string[] | undefined;
}

/** The other places stay free for the agents' notes. */
const factsMax = { followed: 8, total: 19 } as const;
const droppedShownMax = 6;

export async function followSources(
  sources: JobSources,
  question: string,
  first: FirstPassages,
): Promise<Followed> {
  const search = createSourceSearch(sources, question);
  const { starts: all, notices: omitted, shortfall, failure } = await findStarts(sources, question, first);
  const starts = all.slice(0, factsMax.total);
  for (const { find, strength } of starts) {
    // A plain lookup should not ask the same folders for the same names twice.
    const isSettled = ({ text, kind }: Clue) => {
      const isPlainName = kind !== 'identifier' && !/[./]/.test(text);
      const maySettle = kind === 'phrase' || (first.isAnswered && isPlainName);
      return (
        maySettle && first.linked?.every((linked) => linked === find.fact.text || !hasWhole(linked, text))
      );
    };
    const clues = sources.hasRecords ? find.clues : find.clues.filter((clue) => !isSettled(clue));
    search.addSeed({ ...find, clues }, strength);
  }

  const pooledFacts = starts.map(({ find }) => find.fact);
  const countMax = Math.min(factsMax.total, pooledFacts.length + factsMax.followed);
  for (let from = 0; from < pooledFacts.length;) {
    const next = await search.step(pooledFacts, from, countMax - pooledFacts.length);
    from = pooledFacts.length;
    pooledFacts.push(...next);
  }

  const { kept: sound, main } = discardGuesses(pooledFacts, starts, sources, search);
  const sideLines = sources.window.since === undefined ? [] : listSideLines(pooledFacts, search);
  // A side line that was reached from another side line belongs to a different request.
  const kept = sound.filter((fact) => {
    const followsSideLine = sideLines.includes(fact) && sideLines.includes(pooledFacts[fact.clue!]!);
    return !followsSideLine;
  });
  for (const fact of sideLines) main.delete(fact);
  search.finish(pooledFacts, kept);
  if (failure && kept.length < factsMax.total && !kept.some((fact) => isSameFile(fact, failure))) {
    kept.push(failure);
  }

  const facts = kept.map((fact) => ({
    ...fact,
    ...(fact.clue !== undefined && { clue: kept.indexOf(pooledFacts[fact.clue]!) }),
    ...(!main.has(fact) && { isAside: true }),
  }));

  function describe(shown: readonly PooledFact[], inJob: readonly PrivateOwner[]): Checked | undefined {
    const {
      answered,
      unanswered,
      notices,
      gaps = [],
      hasUnread,
      hasRecords,
      machines,
    } = sources.describe(inJob);
    const isTimed = hasBound(sources.window);
    const hasFollowed = shown.some(({ link, by }) => link !== undefined || by === graphName);
    const hasAnythingToReport = hasFollowed || sources.hasRecords || isTimed || unanswered.length > 0;
    if (!hasAnythingToReport) return undefined;

    const dropped = [...search.listDropped(shown)].map(
      ([reason, clues]) => `${limitLines(clues, droppedShownMax).join(', ')} (${reason})`,
    );
    const closed = listNames([...sources.heldBack, ...search.listClosed(shown)]);
    const held = closed === '' ? [] : [`Private clues were not sent to ${closed}.`];
    const untimed =
      isTimed && !sources.hasRecords ? ['No source has times, so the window selected nothing.'] : [];
    return {
      answered,
      unanswered,
      notices: [...held, ...notices, ...limitLines(omitted), ...untimed],
      gaps: [...held, ...untimed, ...gaps],
      hasUnread,
      hasRecords,
      ...(machines && { machines }),
      dropped: limitLines(dropped, droppedShownMax),
      ...(sources.hasRecords &&
        shortfall && {
          shortfall: {
            ...shortfall,
            words: limitLines(
              shortfall.words.filter((word) => !shown.some(({ text }) => hasWhole(text, word))),
            ),
          },
        }),
      ...(isTimed && { window: describeWindow(sources.window) }),
    };
  }

  const weakPassages =
    first.passages.length > 0
      ? []
      : starts.map(({ find }) => find.fact).filter((fact) => first.nearest.includes(fact));
  return { facts, weakPassages, sources, search, describe };
}

/**
 * Texts share much wording by chance, so a guess counts only if it leads to something sure. A guess that follows a
 * sure fact, continues a chain of notes, or shares several words with the nearest match is kept as an aside. A
 * small LLM gets no asides, and no aside is confined.
 */
function discardGuesses(
  facts: readonly PooledFact[],
  starts: readonly Start[],
  sources: JobSources,
  search: SourceSearch,
) {
  const isSure = (fact: PooledFact) =>
    fact.link === undefined
      ? starts.some(({ find, isTentative }) => find.fact.text === fact.text && !isTentative)
      : !search.isGuess(fact);

  const isNearest = (fact: PooledFact) => starts.some((start) => start.isNearest && start.find.fact === fact);
  const isChainOfNotes = (path: readonly PooledFact[]) =>
    path.every(({ isRecord }) => !isRecord) &&
    (main.has(path[0]!) || new Set(path.map(({ by }) => by)).size > 2);

  const continuesBest = ({ clue, link }: PooledFact) =>
    clue === 0 && isNearest(facts[0]!) && link?.includes(' ');

  const paths = listPaths(facts);
  const isSound = (path: readonly PooledFact[]) =>
    isSure(path.at(-1)!) && path.filter(search.isGuess).length < 2;
  const main = new Set(paths.filter(isSound).flat());
  const asides = paths
    .filter(
      (path) =>
        main.has(path.at(-2)!) ||
        isNearest(path.at(-1)!) ||
        continuesBest(path.at(-1)!) ||
        isChainOfNotes(path),
    )
    .filter((path) => path.every((fact) => main.has(fact) || !sources.isConfined(fact)))
    .flat();
  return { main, kept: facts.filter((fact) => main.has(fact) || asides.includes(fact)) };
}

/**
 * Lists the log lines found through an example line that lead to no commit, row or note. They must not displace the
 * changes of a window, which already have the new kinds of line.
 */
function listSideLines(facts: readonly PooledFact[], { recall }: SourceSearch): PooledFact[] {
  const paths = listPaths(facts).filter(([start]) => recall(start!).isSample);
  const leading = new Set(paths.filter((path) => !recall(path.at(-1)!).isLog).flat());
  return paths.flatMap((path) => path.slice(1)).filter((fact) => !leading.has(fact));
}

/** For each fact, the facts from its start to itself. */
function listPaths(facts: readonly PooledFact[]): PooledFact[][] {
  const pathTo = (fact: PooledFact): PooledFact[] =>
    fact.clue === undefined ? [fact] : [...pathTo(facts[fact.clue]!), fact];
  return facts.map(pathTo);
}
