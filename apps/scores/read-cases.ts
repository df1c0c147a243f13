/** Reads cases from a list, a table of texts and their labels, or a `labels.csv` that a person has corrected. */
import { statSync } from 'node:fs';
import { AmpError } from '../../protocol/errors.ts';
import { readCsvField } from '../../protocol/formatting/csv.ts';
import { formatOf, readRecords } from '../datasets/index.ts';
import { checkAttachments } from '../documents/files/attachments.ts';
import { type EvalCase, parseCases } from './cases.ts';
import { findLabels } from './score-reply.ts';

/** `isCorrected`: a person has changed the label that a vote gave. */
export type ReadCase = EvalCase & { readonly isCorrected?: boolean };

interface ReadCasesInit {
  /** A question that precedes the text of each case. */
  readonly question?: string | undefined;
  readonly options?: readonly string[] | undefined;
}

const joinParagraphs = (...texts: (string | undefined)[]) => texts.filter(Boolean).join('\n\n');

/** @throws AmpError AMP-1502 with the position of the mistake */
export async function readCases(
  path: string,
  onNote: (note: string) => void,
  init: ReadCasesInit = {},
): Promise<ReadCase[]> {
  const isTable = !/\.jsonl?$/.test(path) && formatOf(path) !== undefined;
  const cases = isTable
    ? await readTable(path, onNote, init)
    : parseCases(path).map((example) => ({ ...example, ask: joinParagraphs(init.question, example.ask) }));

  return cases.map((example, at) => {
    checkAttachments(
      example.attach.filter((file) => !statSync(file, { throwIfNoEntry: false })?.isDirectory()),
    );
    const options = init.options ?? example.options;
    const answers = example.answers.map(
      (answer) => options?.find((label) => label.toLowerCase() === answer.toLowerCase()) ?? answer,
    );
    if (options && answers.length > 0 && !answers.some((answer) => options.includes(answer))) {
      const what = `Case ${at + 1} of ${path} has the answer "${answers[0]}". The options are ${options.join(', ')}.`;
      throw new AmpError('AMP-1502', what);
    }
    return { ...example, answers, options };
  });
}

async function readTable(
  path: string,
  onNote: (note: string) => void,
  init: ReadCasesInit,
): Promise<ReadCase[]> {
  const cases: ReadCase[] = [];
  let isVoted = false;

  for await (const { place, read } of readRecords(path, onNote)) {
    isVoted = read('voted') !== undefined;
    const cell = (name: string) => {
      const field = read(name) ?? '';
      return isVoted ? readCsvField(field).trim() : field.trim();
    };
    const label = cell('label') || cell('answer');
    const text = cell('text');
    const ask = joinParagraphs(init.question ?? (text && cell('question')), text || cell('question'));
    const isCorrected = isVoted && label.toLowerCase() !== cell('voted').toLowerCase();

    if (!/^x?$/i.test(cell('checked'))) {
      throw new AmpError(
        'AMP-1502',
        `${place} has "${cell('checked')}" under "checked". Write x, or nothing.`,
      );
    }
    const isConfirmed = () => isCorrected || cell('checked');
    if (isVoted && (label === '' || !isConfirmed())) continue;
    const lacksText = () => (cell('text') || cell('question')) === '';
    if (label === '' || lacksText()) {
      throw new AmpError('AMP-1502', `${place} needs a "text" or "question", and a "label" or "answer".`);
    }

    const options = cell('options') === '' ? undefined : cell('options').split(',');
    const subject = cell('subject') || undefined;
    cases.push({
      ask,
      answers: [label],
      attach: [],
      expect: [],
      avoid: [],
      facts: [],
      options,
      subject,
      isCorrected,
    });
  }

  const labels = isVoted || init.options ? undefined : findLabels(cases.flatMap(({ answers }) => answers));
  if (labels === undefined || labels.length < 2) return cases;

  const request = `Answer with one of these labels: ${labels.join(', ')}.`;
  return cases.map((example) =>
    example.options ? example : { ...example, ask: joinParagraphs(example.ask, request), options: labels },
  );
}
