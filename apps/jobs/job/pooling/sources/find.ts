/** What a source has given, before it becomes a fact: one passage, or the chosen records of one file. */
import type { Evidence, PooledFact } from '../../../../../protocol/job/messages.ts';
import {
  failureMark,
  findIdentifiers,
  type SourceRecord,
  toTemplate,
} from '../../../../../protocol/sources/index.ts';
import { tableName } from '../../../../documents/client/index.ts';
import { citeRecords, type SourceAnswer } from '../../../../sources/client/index.ts';
import { listTerms, scoreNote, type Terms } from '../match-clue.ts';
import { type Clue, focusOn, listClues, listWords, noteCharsMax } from './list-clues.ts';

export interface Find {
  readonly fact: PooledFact;
  readonly clues: readonly Clue[];
  /** The texts of its records, or its passage. */
  readonly parts: readonly string[];
  /** How much its clues are worth, up to 1. Many similar records lead in many directions. */
  readonly focus: number;
  readonly isLog?: boolean | undefined;
}

const shownMax = { records: 10, chars: 2_400 } as const;

export function findInPassage(fact: PooledFact, question: Terms): Find {
  const isTable = tableName.test(fact.file ?? '');
  const part = focusOn(fact.text, fact.link, question, isTable);
  const isNote = fact.text.length <= noteCharsMax || (fact.link !== undefined && part.length <= noteCharsMax);
  const clues = listClues(part, isTable ? 'row' : isNote ? 'note' : 'prose');
  if (isNote && !isTable) clues.push(...listWords(part, fact.link));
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
    (seen.has(template) ? worth / 2 : 1 + worth) + Number(identifiers.some((one) => !seen.has(one)));

  const chosen: typeof rated = [];
  for (let chars = 0; rated.length > 0 && chosen.length < shownMax.records; ) {
    const next = rated.sort((a, b) => rate(b) - rate(a)).shift()!;
    chars += next.record.text.length;
    if (chars > shownMax.chars && chosen.length > 0) break;
    chosen.push(next);
    for (const one of [next.template, ...next.identifiers]) seen.add(one);
  }

  const shown = records.filter((record) => chosen.some((one) => one.record === record));
  const count = records[0]!.change === undefined ? (records[0]!.count ?? records.length) : 1;
  const kindCount = records[0]!.isLog ? new Set(chosen.map(({ template }) => template)).size : 1;
  return {
    fact: citeRecords(answer, shown, count),
    clues: chosen.flatMap(({ record }) => listClues(record.text, record.isLog ? 'log' : 'row')),
    parts: shown.map(({ text }) => text),
    focus: Math.sqrt(kindCount / shown.length),
    isLog: records[0]!.isLog,
  };
}

export const isSameFile = (a: Evidence, b: Pick<Evidence, 'by' | 'file'>) =>
  a.by === b.by && a.file === b.file;
