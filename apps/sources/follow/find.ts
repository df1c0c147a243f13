/** What a source has given, before it becomes a fact: one passage, or the chosen records of one file. */
import type { Evidence, PooledFact } from '../../../protocol/job/messages.ts';
import {
  failureMark,
  findIdentifiers,
  isIdentifier,
  type SourceRecord,
  toTemplate,
} from '../../../protocol/sources/index.ts';
import { tableName } from '../../documents/client/index.ts';
import { citeRecords, type SourceAnswer } from '../client/index.ts';
import {
  type Clue,
  focusOn,
  isCommit,
  listClues,
  listFreeText,
  listPhrases,
  listValues,
  noteCharsMax,
  subjectOf,
} from './list-clues.ts';
import { listFurtherNames, listTerms, scoreNote, type Terms } from './match-clue.ts';

export interface Find {
  readonly fact: PooledFact;
  readonly clues: readonly Clue[];
  /** The texts of its records, or its passage. */
  readonly parts: readonly string[];
  /** How much its clues are worth, up to 1. Many similar records lead in many directions. */
  readonly focus: number;
  readonly isLog?: boolean | undefined;
  /** True if its log lines are only examples, either of a change or of many matches. */
  readonly isSample?: boolean | undefined;
  /** Equal sources on other machines have the same key. */
  readonly peerKey?: string | undefined;
}

const ticketPassagesMax = 3;
const shownMax = { records: 10, alike: 3, chars: 2_400 } as const;

export function findInPassage(fact: PooledFact, question: Terms): Find {
  const isTable = tableName.test(fact.file ?? '');
  const part = focusOn(fact.text, fact.link, question, isTable);
  const clues = listClues(part, isTable ? 'row' : 'passage');
  // An agent's note leads to sources by the same names as to other holders.
  if (fact.holder !== undefined) {
    for (const text of listFurtherNames(part, question)) {
      if (/^\D{3,64}$/.test(text)) clues.push({ text, kind: 'value' });
    }
  }
  if (!isTable) clues.push(...listPhrases(part, question));
  return { fact, clues, parts: [fact.text], focus: isTable ? 1 / part.split('\n').length : 1 };
}

/** Shows the records that say the most: those with the question's words, of a new kind, or with new identifiers. */
export function findInRecords(answer: SourceAnswer, records: readonly SourceRecord[], question: Terms): Find {
  const rated = records.map((record, position) => ({
    record,
    template: toTemplate(record.text),
    identifiers: findIdentifiers(record.text),
    worth:
      scoreNote([listTerms(record.text)], question) +
      2 * Number(failureMark.test(record.text)) +
      (position === records.length - 1 ? 0.5 : 0),
  }));
  const seen = new Set<string>();
  const rate = ({ worth, template, identifiers }: (typeof rated)[number]) =>
    (seen.has(template) ? worth / 2 : 1 + worth) +
    Number(identifiers.some((identifier) => !seen.has(identifier)));

  const chosen: typeof rated = [];
  for (let chars = 0; rated.length > 0 && chosen.length < shownMax.records;) {
    const next = rated.sort((a, b) => rate(b) - rate(a)).shift()!;
    const alike = chosen.filter(({ template }) => template === next.template);
    if (next.record.isLog && !next.record.change && alike.length >= shownMax.alike) continue;
    chars += next.record.text.length;
    if (chars > shownMax.chars && chosen.length > 0) break;
    chosen.push(next);
    for (const key of [next.template, ...next.identifiers]) seen.add(key);
  }

  const shown = records.filter((record) => chosen.some((candidate) => candidate.record === record));
  const count = records[0]!.change === undefined ? (records[0]!.count ?? records.length) : 1;
  const kindCount = records[0]!.isLog ? new Set(chosen.map(({ template }) => template)).size : 1;
  const { isLog, change, identifier = '' } = records[0]!;
  return {
    fact: citeRecords(answer, shown, count),
    clues: chosen.flatMap(({ record }) => listOwnClues(record, records, question)),
    parts: shown.map(({ text }) => text),
    focus: Math.sqrt(kindCount / shown.length),
    isLog,
    isSample: isLog && (change !== undefined || (!isIdentifier(identifier) && count > shownMax.alike)),
    peerKey: answer.placement?.peerKey,
  };
}

/**
 * If there are many records of one kind, only their common text gives clues. Code and the lines of a commit give no
 * clues.
 */
function listOwnClues(record: SourceRecord, all: readonly SourceRecord[], question: Terms): Clue[] {
  const { text, isLog, place, at, count = 0, identifier = '' } = record;
  if (place === 'definition' || (/:\d+$/.test(identifier) && text.startsWith(identifier))) return [];

  const isLone = (record.count ?? all.length) <= shownMax.alike && record.change === undefined;
  const textKind = isLog || isCommit(text) ? 'line' : 'row';
  const freeText = isLone ? listFreeText(text, textKind, question) : [];
  if (isCommit(text)) return [...listClues(subjectOf(text), 'record'), ...freeText];

  const clues = [...listClues(text, isLog ? 'log' : 'record'), ...freeText];
  if (!isLog && listValues(text).length === 0) clues.push(...listPhrases(text, question));
  if (isLog && record.change !== undefined && count !== 1 && at !== undefined) {
    return clues.map((clue) => ({ ...clue, example: { at, count } }));
  }

  const alike = isLog ? all.filter((other) => foldRecord(other) === foldRecord(record)) : all;
  if (alike.length <= shownMax.alike || record.change !== undefined) return clues;
  // The last of the similar records stands for the other records, if these are failures.
  if (record === all.at(-1) && failureMark.test(text)) return clues;
  return clues.filter((clue) => alike.every((other) => other.text.includes(clue.text)));
}

/** A ticket or a memo, unlike a manual or code. */
export const isShortDocument = ({ passageCount = Infinity }: Evidence) => passageCount <= ticketPassagesMax;

export const isLongDocument = ({ passageCount = 0 }: Evidence) => passageCount > ticketPassagesMax;

export const isShortNote = (fact: Evidence) => isShortDocument(fact) && fact.text.length <= noteCharsMax;

/** An access log's status is at the end of its template. */
export const isFailure = ({ text }: SourceRecord) =>
  failureMark.test(text) || failureMark.test(toTemplate(text));

/** Records with the same result count once. */
export const foldRecord = ({ text, isLog }: SourceRecord) => (isLog ? toTemplate(text) : text);

/** Each request may show other lines of a commit. */
export const keyOf = (text: string) => (isCommit(text) ? subjectOf(text) : text);

export const isSameFile = (a: Evidence, b: Pick<Evidence, 'by' | 'file'>) =>
  a.by === b.by && a.file === b.file;
