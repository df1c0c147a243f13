/**
 * Answers a concrete question about a table, such as "which customer bought the most" or "average price for each
 * region". It offers if it can map the question to the table, and states how it interpreted it.
 */

import { readTable, type Table, tableBytesMax } from '../../../apps/documents/files/table/table.ts';
import { describeFarValue } from './answer/far-value.ts';
import { type TableWords, wordsOfTable } from './answer/pieces.ts';
import type { Understanding } from './answer/query.ts';
import { readTableQuestion } from './answer/read-question.ts';
import { runQuery } from './answer/run-query.ts';
import { describeDifference, type WordedAnswer, wordAnswer } from './answer/say-answer.ts';
import { isTabular } from './judge.ts';
import { plain } from './markdown.ts';
import { type TablePart, workOnTables } from './table-work.ts';
import type { AttachmentFact, Judgement, WorkModule } from './work.ts';

/** Confidence when the question was fully mapped to the table. */
const placedConfidence = 0.97;
/** Confidence when the question could not be fully mapped to the table, or its interpretation has a warning. */
const likelyConfidence = 0.7;
/** The maximum number of columns listed when a question is not understood. */
const namedMax = 12;

export const answer: WorkModule = {
  name: 'answer',
  kind: 'answer',
  capability:
    'Answer questions about a table: counts, sums, averages, the largest or smallest, for each group, with conditions.',
  tags: ['questions', 'table', 'data', 'csv'],
  buildsOn: [],
  looksInside: true,
  judge(intent, attachments) {
    const judged = attachments.filter(isTabular).flatMap((fact) => judgeTable(intent, fact) ?? []);
    const [best] = judged.sort((a, b) => b.confidence - a.confidence);
    return best ?? null;
  },
  work: (input) =>
    workOnTables(input, {
      kind: 'answer',
      title: 'The answer from the table',
      each: (table) => answerFrom(table, input.intent),
    }),
};

function judgeTable(intent: string, fact: AttachmentFact): Judgement | null {
  const { head, name } = fact;
  const reading = head === undefined ? undefined : readTable({ name, bytes: wholeLines(head, fact.size) });
  const isSeen = reading !== undefined && 'table' in reading;
  const known = isSeen ? wordsOfTable(reading.table) : noWords;
  const read = readTableQuestion(intent, known);
  if (read === null) return null;
  const isRead = read.queries.length > 0;
  // "No such name" is a valid answer only if the whole table was seen.
  if (!isRead && isSeen && fact.head!.length >= fact.size && read.isAbsent !== true) return null;
  return {
    confidence: isRead && (read.problem ?? read.warning) === undefined ? placedConfidence : likelyConfidence,
    offer: `I answer that from the table (${name})`,
    reads: [name],
    suffices: isSeen && (isRead ? fact.size <= tableBytesMax : read.isAbsent === true),
  };
}

const noWords: TableWords = wordsOfTable({ name: '', columns: [] });

/** Cuts the beginning of a file after its last complete line or JSON record. */
function wholeLines(head: Uint8Array, size: number): Uint8Array {
  if (head.length >= size) return head;
  if (head[0] !== 0x5b) return head.subarray(0, head.lastIndexOf(0x0a) + 1);
  return Buffer.concat([head.subarray(0, head.lastIndexOf(0x7d) + 1), Buffer.from(']')]);
}

function answerFrom(table: Table, question: string): TablePart {
  const { queries, problem, warning, isDifference }: Understanding = readTableQuestion(
    question,
    wordsOfTable(table),
  ) ?? {
    queries: [],
    problem: 'No figure is asked for.',
  };
  if (queries.length === 0) {
    const names = table.columns.slice(0, namedMax).map((column) => plain(column.name));
    const rest = table.columns.length > names.length ? ', …' : '';
    return {
      markdown: `I did not understand the question. ${plain(problem ?? '', 300)}\n\nThe columns are ${names.join(', ')}${rest}.`,
      findings: [],
      data: { answered: false, problem },
    };
  }
  const outcomes = queries.map((query) => runQuery(query, table));
  const said = queries.map((query, at) => wordAnswer(query, outcomes[at], table));
  const difference = isDifference === true ? describeDifference(queries, outcomes) : undefined;
  if (difference !== undefined) said.unshift({ sentence: difference });
  // If part of the question was ignored, the warning must precede the result.
  const first = [plain(warning ?? '', 300), said[0]!.sentence, plain(problem ?? '', 300)];
  said[0] = { ...said[0]!, sentence: first.join(' ').trim() };
  const open = problem ?? warning;
  const doubts = new Set(queries.flatMap((query) => describeFarValue(query, table) ?? []));
  const answers = said.map(({ sentence, understood = '' }) => ({ sentence, understood }));
  return {
    markdown: joinAnswers([...said, ...Array.from(doubts, (sentence) => ({ sentence }))]),
    findings: [],
    data: { answered: true, answers, ...(open === undefined ? {} : { problem: open }) },
  };
}

/** Joins several answers: their sentences, then their tables, then how the question was interpreted. */
function joinAnswers(said: readonly WordedAnswer[]): string {
  const tables = said.flatMap((wordedAnswer) => wordedAnswer.table ?? []);
  const understood = said.flatMap((wordedAnswer) => wordedAnswer.understood ?? []).join('; ');
  const last = understood === '' ? [] : [`*Understood: ${understood}.*`];
  return [...said.map((wordedAnswer) => wordedAnswer.sentence), ...tables, ...last].join('\n\n');
}
