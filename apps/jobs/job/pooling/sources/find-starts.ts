/** Where following begins: the passages, records, claims and changes that the question itself finds. */

import type { Evidence } from '../../../../../protocol/job/messages.ts';
import {
  findIdentifiers,
  hasBound,
  hasWhole,
  rareHitsMax,
  type SourceRecord,
} from '../../../../../protocol/sources/index.ts';
import { graphName } from '../../../../sources/client/graph-source.ts';
import { groupRecords, rankChanges, type SourceAnswer } from '../../../../sources/client/index.ts';
import { scoreMin } from '../follow-clues.ts';
import { listTerms, readNote, scoreNote } from '../match-clue.ts';
import { type Find, findInPassage, findInRecords } from './find.ts';
import { listClues, shapeOf } from './list-clues.ts';
import type { JobSources } from './open-sources.ts';

export interface Start {
  readonly find: Find;
  readonly strength: number;
  /** It counts only if it leads to something: it matches weakly, or the team has it anyway. */
  readonly isTentative: boolean;
}

const startsMax = { passages: 3, lookups: 4, matches: 3, changes: 9 } as const;
/** The share of the question's words that a record needs. Fewer are enough for a rare record, or within a window. */
const wordShareMin = { usual: 0.6, narrow: 0.4 } as const;
const fewRecordsMax = 10;
/** By an owner's rank. The cause often follows several of its effects. */
const findingsEach = { leading: [10, 6, 4], further: 2 } as const;
const exampleCharsMax = 500;
const strengths = { identifier: 1, name: 0.8, words: 0.6, change: 0.4 } as const;

/** A passage is left out if a better one has all its words of the question and more, as among tickets of one form. */
export function listPassageStarts(
  passages: readonly Evidence[],
  questionText: string,
  isWeak: boolean,
): Start[] {
  const question = listTerms(questionText);
  const wanted = findIdentifiers(questionText);
  const isAboutAnother = (text: string) =>
    !wanted.some((one) => hasWhole(text, one)) &&
    findIdentifiers(text).some((own) => wanted.some((one) => shapeOf(one) === shapeOf(own)));
  const matched = passages.map(({ text }) =>
    [...listTerms(text).keys()].filter((term) => question.has(term)),
  );
  const isDominated = (own: readonly string[]) =>
    matched.some((other) => other.length > own.length && own.every((term) => other.includes(term)));
  return passages
    .filter(
      ({ text }, at) =>
        !isDominated(matched[at]!) && (!isWeak || scoreNote(readNote(text), question) >= scoreMin),
    )
    .filter(({ text }) => !isAboutAnother(text))
    .slice(0, startsMax.passages)
    .map((passage, rank) => ({
      find: findInPassage(passage, question),
      strength: 0.8 ** rank,
      isTentative: true,
    }));
}

export async function listRecordStarts(sources: JobSources, questionText: string) {
  // The knowledge graph may know an identifier too.
  if (!sources.hasRecords && findIdentifiers(questionText).length === 0) return { starts: [], notices: [] };
  const question = listTerms(questionText);
  const clues = listClues(questionText, 'note').map((one) => (one.form ? { ...one, isName: true } : one));
  const identifiers = [...new Set(clues.map(({ text }) => text))];
  const [lookups, matches, changes] = await Promise.all([
    identifiers.length === 0 ? [] : sources.ask({ kind: 'lookup', identifiers }, undefined, true),
    sources.ask({ kind: 'match', text: questionText }),
    sources.window.since === undefined ? [] : sources.ask({ kind: 'changes' }),
  ]);

  const isName = ({ identifier }: SourceRecord) => clues.some((one) => one.isName && one.text === identifier);
  const exact = listGroups(lookups)
    .filter(
      ({ answer, first, count }) => !isName(first) || (count <= rareHitsMax && answer.name !== graphName),
    )
    .sort((a, b) => Number(isName(a.first)) - Number(isName(b.first)) || a.count - b.count);
  // Records that share only words with the question are look-alikes of those that have its identifier.
  const hasExact = exact.some(({ first, count }) => !isName(first) && count <= rareHitsMax);
  const isNarrow = (count: number) => count <= fewRecordsMax || hasBound(sources.window);
  const codes = clues.filter((one) => !one.isName);
  const isOnSubject = ({ text }: SourceRecord) =>
    codes.length === 0 || codes.some((one) => hasWhole(text, one.text));
  const alike = listGroups(hasExact ? [] : matches)
    .filter(({ records }) => records.every(isOnSubject))
    .filter(({ score, count }) => score >= wordShareMin[isNarrow(count) ? 'narrow' : 'usual'])
    .sort((a, b) => b.score - a.score || a.count - b.count)
    .filter(({ score }, _, [best]) => score >= 0.8 * best!.score);
  const changed = listChanges(changes);

  const seen = new Set<string>();
  function toStart(answer: SourceAnswer, records: readonly SourceRecord[], strength: number): Start[] {
    if (records.every(({ text, change }) => change === undefined && seen.has(text))) return [];
    const find = findInRecords(answer, records, question);
    for (const part of find.parts) seen.add(part);
    return [{ find, strength, isTentative: false }];
  }
  const starts = [
    ...exact
      .slice(0, startsMax.lookups)
      .flatMap(({ answer, records, first }) =>
        toStart(answer, records, strengths[isName(first) ? 'name' : 'identifier']),
      ),
    ...alike
      .slice(0, startsMax.matches)
      .flatMap(({ answer, records }) => toStart(answer, records, strengths.words)),
    ...changed
      .slice(0, startsMax.changes)
      .flatMap(({ answer, records }) => toStart(answer, records, strengths.change)),
  ];

  const rest = [
    ...exact.slice(startsMax.lookups),
    ...alike.slice(startsMax.matches),
    ...changed.slice(startsMax.changes),
  ];
  const further = new Set(
    rest.filter(({ answer }) => !sources.isPrivate(answer)).map(({ answer }) => answer.name),
  );
  return {
    starts,
    notices: further.size === 0 ? [] : [`Weaker evidence is not shown from ${[...further].join(', ')}.`],
  };
}

function listGroups(answers: readonly SourceAnswer[]) {
  return answers.flatMap((answer) =>
    groupRecords(answer.records).map((records) => {
      const first = records[0]!;
      return { answer, records, first, count: first.count ?? records.length, score: first.score ?? 1 };
    }),
  );
}

/** The best findings of each owner, by file. */
function listChanges(answers: readonly SourceAnswer[]) {
  return rankChanges(answers).flatMap((answer, rank) => {
    const best = answer.records
      .slice(0, findingsEach.leading[rank] ?? findingsEach.further)
      .map((record) => ({ ...record, change: record.change ?? 'Changed', text: shorten(record.text) }));
    return [...Map.groupBy(best, ({ file }) => file).values()].map((records) => ({ answer, records }));
  });
}

function shorten(text: string): string {
  return text.length <= exampleCharsMax
    ? text
    : `${text
        .slice(0, exampleCharsMax)
        .replace(/[\w-]{1,40}$/, '')
        .toWellFormed()} …`;
}
