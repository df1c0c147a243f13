/** Where following begins: the passages, records, claims and changes that the question itself finds. */

import type { Evidence } from '../../../protocol/job/messages.ts';
import { findIdentifiers, hasBound, hasWhole, rareHitsMax } from '../../../protocol/sources/index.ts';
import { graphName } from '../client/graph-source.ts';
import { groupRecords, rankChanges, type SourceAnswer } from '../client/index.ts';
import { chooseNearest, isBulk, type Match } from './choose-nearest.ts';
import {
  type Find,
  findInPassage,
  findInRecords,
  foldRecord,
  isFailure,
  isLongDocument,
  isSameFile,
  isShortDocument,
  keyOf,
} from './find.ts';
import { describeNamed, findNamed, hasNamedRows } from './find-named.ts';
import { isCommit, listClues, shapeOf } from './list-clues.ts';
import { listTerms } from './match-clue.ts';
import type { JobSources } from './open-sources.ts';
import { weighQuestion } from './weigh-question.ts';

export interface Start {
  readonly find: Find;
  readonly strength: number;
  /**
   * The start counts only if it leads to something. That is the case if it matches weakly, or the team has it
   * anyway.
   */
  readonly isTentative: boolean;
  /** If the start leads to nothing, it is still shown, as an aside. */
  readonly isNearest?: boolean;
}

export interface FirstTexts {
  /** The passages that the search has chosen for the team, the best first. */
  readonly passages: readonly Evidence[];
  /** The weaker results of that search. */
  readonly nearest: readonly Evidence[];
  /** The claims of the knowledge graph that are near the question. */
  readonly claims: readonly Evidence[];
}

interface Candidate extends Match {
  read(): Find;
}

const startsMax = { matches: 3, exact: 5, changes: 9 } as const;
/** The share of the question that a text needs to be tried, to be shown as an aside, to be quoted, and to count as an answer. */
const coverMin = { tried: 0.15, nearest: 0.25, quoted: 0.4, answer: 0.6 } as const;
const shareOfBestMin = 0.8;
/** Of each further nearest match, so that the best one's chain is followed first. */
const nextNearestFactor = 0.7;
/** Further nearest matches lead on only by their identifiers. */
const likelyNearestMax = 2;
/** The share of the question's words that a failure in a log must exceed. */
const failureScoreMin = 0.5;
const codeBonus = { definition: 0.16, use: 0.08, mention: 0, commit: -0.08 } as const;
const codeCoverWeight = 0.15;
const unmatchedMax = 4;
/** By an owner's rank. The cause often follows several of its effects. */
const findingsEach = { leading: [10, 6, 4], further: 2 } as const;
const exampleCharsMax = 500;
const weakStrength = 0.4;

export async function findStarts(sources: JobSources, question: string, first: FirstTexts) {
  const [{ candidates, weights, codes, namedSources }, changes] = await Promise.all([
    gatherCandidates(sources, question, first),
    sources.window.since === undefined ? [] : sources.ask({ kind: 'changes' }),
  ]);
  const wanted = findIdentifiers(question);
  const isExact = (text: string) => wanted.some((identifier) => hasWhole(text, identifier));
  const definitions = candidates.filter(
    (candidate) => candidate.record?.place === 'definition' && !sources.isConfined(candidate),
  );
  const defined = codes.filter((name) => definitions.some(({ record }) => record!.identifier === name));
  const isAboutAnother = (text: string) =>
    !isExact(text) &&
    findIdentifiers(text).some((own) => wanted.some((identifier) => shapeOf(identifier) === shapeOf(own)));

  function rate(candidate: Candidate): number {
    const { text, record } = candidate;
    const cover = sources.hasRecords && isBulk(candidate) ? weights.coverClosely(text) : weights.cover(text);
    if (isExact(text)) return shareOfBestMin + (1 - shareOfBestMin) * cover;
    // Of a name in code, the definition comes first, then its uses in the same language, guides, and its history.
    const isDefinition = record?.place === 'definition' && codes.includes(record.identifier ?? '');
    if (isDefinition) return shareOfBestMin + codeBonus.definition + codeCoverWeight * cover;
    if (defined.some((name) => hasWhole(text, name))) {
      const isUse = definitions.some((definition) => extensionOf(definition) === extensionOf(candidate));
      let kind: 'commit' | 'use' | 'mention' = 'mention';
      if (isCommit(text)) kind = 'commit';
      else if (isUse) kind = 'use';

      return shareOfBestMin + codeBonus[kind] + codeCoverWeight * cover;
    }
    // A text that shares only words with the question is a look-alike of those that have its identifier.
    if (wanted.length > 0) return record !== undefined || isAboutAnother(text) ? 0 : cover * coverMin.answer;
    return defined.length > 0 ? cover * shareOfBestMin : cover;
  }
  function isAnswer({ text, cover }: Candidate & { readonly cover: number }): boolean {
    const isNamed = isExact(text) || codes.some((name) => hasWhole(text, name));
    return cover >= coverMin.answer && (isNamed || !weights.hasOnlySubject(text));
  }
  const coverMinOf = (candidate: (typeof candidates)[number]) => {
    if (!candidate.record) return coverMin.tried;
    return sources.isConfined(candidate) ? coverMin.quoted : coverMin.nearest;
  };
  const ranked = candidates
    .map((candidate) => ({ ...candidate, cover: rate(candidate) }))
    .filter((candidate) => candidate.cover >= coverMinOf(candidate))
    .sort((a, b) => b.cover - a.cover);

  // A private text must not displace an open text. Documents ignore the time window, so they displace no record inside
  // a window.
  const isTimed = ({ record }: Candidate) => record !== undefined && hasBound(sources.window);
  const leagues = Map.groupBy(
    ranked,
    (candidate) => `${sources.isConfined(candidate)} ${isTimed(candidate)}`,
  );
  const open = ranked.filter((candidate) => !sources.isConfined(candidate));
  const bestOpen = open[0]?.cover ?? 0;
  const further: Find[] = [];
  const chosen = [...leagues.values()].flatMap((league) => {
    const best = Math.max(league[0]!.cover, isTimed(league[0]!) ? 0 : bestOpen);
    const isOpenLeague = !isTimed(league[0]!) && !sources.isConfined(league[0]!);
    const isWeak = sources.hasRecords && isOpenLeague && !open.some(isAnswer);
    const near = isWeak
      ? chooseNearest(question, league)
      : league.filter(({ cover }) => cover >= shareOfBestMin * best);
    function strengthOf(candidate: (typeof near)[number]): number {
      if (!sources.hasRecords || !isBulk(candidate) || isExact(candidate.text)) {
        return isWeak ? nextNearestFactor ** near.indexOf(candidate) : candidate.cover / best;
      }
      // Behind a note or a record, a manual is quoted, but its clues would lead only to more of its kind.
      if (!isBulk(near[0]!)) return 0;
      return isWeak ? weakStrength : candidate.cover / best;
    }
    /** Lookups of the words of an unlikely start cost the most, and find the least. */
    function readStart(candidate: (typeof near)[number]): Find {
      const find = candidate.read();
      const isUnlikely = isWeak && (isBulk(candidate) || near.indexOf(candidate) >= likelyNearestMax);
      return isUnlikely ? keepIdentifiers(find) : find;
    }
    const distinct = withoutRepeats(
      near.map((candidate) => ({
        ...candidate,
        find: readStart(candidate),
        strength: strengthOf(candidate),
      })),
    );
    further.push(
      ...distinct
        .splice(startsMax[wanted.length + defined.length > 0 ? 'exact' : 'matches'])
        .map(({ find }) => find),
    );
    return distinct;
  });

  const isGiven = ({ passage }: Candidate) => passage !== undefined && first.passages.includes(passage);
  const isVisible = (candidate: Candidate) => !sources.isConfined(candidate) || isGiven(candidate);
  const isUnknown =
    wanted.length > 0 &&
    ![...candidates.filter(isVisible), ...chosen.filter(({ record }) => record)].some(({ text }) =>
      isExact(text),
    );
  function isSure(candidate: (typeof chosen)[number]): boolean {
    if (candidate.passage === undefined) return candidate.cover >= coverMin.quoted;
    if (!sources.hasRecords || isUnknown || first.claims.includes(candidate.passage)) return false;
    return isVisible(candidate) && candidate.cover >= coverMin.quoted;
  }

  const changed = listChanges(changes).map(({ answer, records }) =>
    findInRecords(answer, records, listTerms(question)),
  );
  further.push(...changed.splice(startsMax.changes));
  const isClaim = (fact: Evidence) => first.claims.includes(fact);
  const toStart = (candidate: (typeof chosen)[number]) => ({
    find: candidate.find,
    strength: candidate.strength,
    isTentative: !isSure(candidate),
    isNearest: sources.hasRecords && !isClaim(candidate.find.fact) && candidate.cover >= coverMin.nearest,
  });
  /** Frequent lines that name only the question's subject say less than what has changed. */
  function isRoutine(candidate: (typeof chosen)[number]): boolean {
    const isFrequent = candidate.record?.isLog === true && (candidate.record.count ?? 1) > rareHitsMax;
    return changed.length > 0 && isFrequent && !isAnswer(candidate) && weights.hasOnlySubject(candidate.text);
  }
  const starts: Start[] = [
    ...chosen.filter((candidate) => isTimed(candidate) && !isRoutine(candidate)).map(toStart),
    ...changed.map((find) => ({ find, strength: weakStrength, isTentative: false })),
    ...chosen.filter((candidate) => !isTimed(candidate)).map(toStart),
    ...chosen.filter(isRoutine).map((candidate) => ({ ...toStart(candidate), strength: 0 })),
  ];

  const isSubject = (answer: SourceAnswer) =>
    wanted.length === 0 && weights.cover(describeNamed(answer)) >= coverMin.quoted;
  const shown = starts.filter(({ isTentative }) => !isTentative).map(({ find }) => find);
  for (const answer of namedSources.filter((source) => isSubject(source) || !sources.isConfined(source))) {
    for (const find of findNamed(answer, shown)) {
      const same = starts.findIndex((start) => start.find.fact.text === find.fact.text);
      if (same < 0) starts.push({ find, strength: 0, isTentative: false });
      else starts[same] = { ...starts[same]!, isTentative: false };
    }
  }

  // The search also matches by meaning, so its best passage may have few of the words.
  const [byMeaning] = first.passages;
  const isCovered =
    changed.length > 0 || chosen.some((candidate) => isSure(candidate) && isAnswer(candidate));
  if (!isCovered && byMeaning !== undefined && !isAboutAnother(byMeaning.text)) {
    const find = findInPassage(byMeaning, listTerms(question));
    const isManual = sources.hasRecords && isLongDocument(byMeaning);
    starts.push({
      find: isManual ? keepIdentifiers(find) : find,
      strength: isManual ? weakStrength : shareOfBestMin,
      isTentative: true,
      isNearest: sources.hasRecords && isShortDocument(byMeaning),
    });
  }

  const names = new Set(
    further.filter(({ fact }) => fact.isRecord && !sources.isPrivate(fact)).map(({ fact }) => fact.by),
  );
  const isLookAlike = ({ isTentative, find: { fact } }: Start) =>
    sources.hasRecords && isUnknown && isTentative && !isExact(fact.text) && !isClaim(fact);
  return {
    starts: starts
      .filter(({ find }, at) => starts.findIndex((start) => start.find.fact.text === find.fact.text) === at)
      .filter((start) => !isLookAlike(start)),
    /** A log's line has few of a question's words, so a note on the same subject would hide it. */
    failure: open.find(isMatchingFailure)?.read().fact,
    notices: names.size === 0 ? [] : [`Weaker evidence is not shown from ${[...names].join(', ')}.`],
    shortfall:
      isCovered || namedSources.some(isSubject)
        ? undefined
        : { isUnknown, words: (isUnknown ? wanted : weights.unmatched).slice(0, unmatchedMax) },
  };
}

async function gatherCandidates(sources: JobSources, question: string, first: FirstTexts) {
  const terms = listTerms(question);
  const lookUp = async (identifiers: string[], skipsDiffsFor: string[] = []) =>
    identifiers.length === 0 ? [] : sources.ask({ kind: 'lookup', identifiers, skipsDiffsFor }, true);
  const toCandidates = (answers: readonly SourceAnswer[]) =>
    answers.flatMap((answer) =>
      groupRecords(answer.records.filter(({ isNamed, score }) => !isNamed || score !== 0)).map(
        (records): Candidate => {
          const record = records[0]!;
          const table = /^table ([^,]+)/.exec(record.place ?? '')?.[1] ?? '';
          return {
            text: `${table} ${record.text}`,
            owner: answer.owner,
            record,
            read: () => findInRecords(answer, records, terms),
          };
        },
      ),
    );

  /** A ticket may name its host in another passage than its complaint. */
  function readPassage(passage: Evidence): Find {
    const find = findInPassage(passage, terms);
    if (
      !sources.hasRecords ||
      !isShortDocument(passage) ||
      find.clues.some(({ kind }) => kind === 'identifier')
    ) {
      return find;
    }
    const further = [...first.passages, ...first.nearest]
      .filter(
        (sibling) => sibling !== passage && sibling.owner === passage.owner && isSameFile(sibling, passage),
      )
      .flatMap((sibling) => findInPassage(sibling, terms).clues.filter(({ kind }) => kind !== 'phrase'));
    return { ...find, clues: [...find.clues, ...further] };
  }

  // The knowledge graph may know an identifier too.
  const codes = listClues(question, 'record')
    .filter(({ kind }) => sources.hasRecords || kind === 'identifier')
    .map(({ text }) => text);
  const answers = await Promise.all([lookUp(codes), sources.ask({ kind: 'match', text: question })]);
  const candidates: Candidate[] = [
    ...toCandidates(answers.flat()),
    ...[...first.passages, ...first.nearest, ...first.claims].map((passage) => ({
      text: passage.text,
      owner: passage.owner,
      passage,
      read: () => readPassage(passage),
    })),
  ];

  const listOpen = () => candidates.filter((candidate) => !sources.isConfined(candidate));
  function weigh() {
    const folded = new Map(listOpen().map(({ text, record }) => [record ? foldRecord(record) : text, text]));
    return weighQuestion(question, [...folded.values()]);
  }

  // Some sources answer only lookups, and a word that nothing has matched may be a name in one.
  const { cover, unmatched } = weigh();
  if (
    sources.hasRecords &&
    findIdentifiers(question).length === 0 &&
    listOpen().every(({ text }) => cover(text) < coverMin.answer)
  ) {
    const words = (question.match(/[\p{L}\p{M}]{3,64}/gu) ?? []).filter((word) =>
      unmatched.includes(word.toLowerCase()),
    );
    const names = words.slice(0, unmatchedMax);
    const named = (await lookUp(names, names)).filter(({ name }) => name !== graphName);
    candidates.push(...toCandidates(named).filter(({ record }) => (record!.count ?? 1) <= rareHitsMax));
  }
  return { candidates, weights: weigh(), codes, namedSources: answers[1].filter(hasNamedRows) };
}

const keepIdentifiers = (find: Find): Find => ({
  ...find,
  clues: find.clues.filter(({ kind }) => kind === 'identifier'),
});

const extensionOf = ({ record, passage }: Match) => (record ?? passage)?.file?.split('.').at(-1);

function isMatchingFailure({ record }: Match): boolean {
  return record?.isLog === true && (record.score ?? 0) > failureScoreMin && isFailure(record);
}

function withoutRepeats<One extends { readonly find: Find }>(all: readonly One[]): One[] {
  const seen = new Set<string>();
  return all.filter(({ find: { fact, parts } }) => {
    // A small log is also a document, whose passages mix many records.
    if (!fact.isRecord && all.some(({ find }) => find.fact.isRecord && isSameFile(find.fact, fact))) {
      return false;
    }
    const { size } = seen;
    for (const part of parts) seen.add(keyOf(part));
    return seen.size > size;
  });
}

/** The best findings of each owner, by file. After the first, files are sorted by score, so that one owner cannot fill the answer. */
function listChanges(answers: readonly SourceAnswer[]) {
  const files = rankChanges(answers).flatMap((answer, rank) => {
    const best = answer.records
      .slice(0, findingsEach.leading[rank] ?? findingsEach.further)
      .map((record) => ({ ...record, change: record.change ?? 'Changed', text: shorten(record.text) }));
    return [...Map.groupBy(best, ({ file }) => file).values()].map((records) => ({ answer, records }));
  });
  const further = files.splice(1).sort((a, b) => b.records[0]!.score! - a.records[0]!.score!);
  return [...files, ...further];
}

function shorten(text: string): string {
  return text.length <= exampleCharsMax
    ? text
    : `${text
        .slice(0, exampleCharsMax)
        .replace(/[\w-]{1,40}$/, '')
        .toWellFormed()} …`;
}
