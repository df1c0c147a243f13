/** Reads cases from a CSV file: a `labels.csv` that a person has corrected, or a table of texts and their right labels. */
import { readFileSync } from 'node:fs';
import type { EvalCase } from '../../analysis/cases.ts';
import { AmpError } from '../../protocol/errors.ts';
import { readCsvField } from '../../protocol/formatting/csv.ts';
import { readRows } from './read-rows.ts';

export interface LabelCases {
  readonly cases: readonly EvalCase[];
  /** Only wrong labels were marked, so the cases are no fair sample. */
  readonly isOnlyCorrections: boolean;
  readonly skippedCount: number;
}

/**
 * In a file with the column `voted`, only rows whose label was changed or checked are cases.
 * @throws AmpError AMP-1502 with the row of the mistake
 */
export function readLabelCases(
  path: string,
  given: { question?: string | undefined; options?: readonly string[] | undefined },
  isSkipped?: (evalCase: EvalCase) => boolean,
): LabelCases {
  const fail = (problem: string): never => {
    throw new AmpError('AMP-1502', `${path} ${problem}`, { file: path });
  };
  const [header = [], ...rows] = readRows(path, readFileSync(path));
  const columns = header.map((name) => name.trim().toLowerCase());
  if (!columns.includes('text') || !columns.includes('label')) {
    fail('needs the columns "text" and "label" in its first row.');
  }
  const marked = rows.flatMap((row, at) => {
    const cell = (name: string) => readCsvField(row[columns.indexOf(name)] ?? '').trim();
    const options = given.options ?? (cell('options') === '' ? undefined : cell('options').split(','));
    const label =
      options?.find((option) => option.toLowerCase() === cell('label').toLowerCase()) ?? cell('label');
    const isCorrected = columns.includes('voted') && label.toLowerCase() !== cell('voted').toLowerCase();
    if (!/^x?$/i.test(cell('checked'))) {
      fail(`has "${cell('checked')}" under "checked" in row ${at + 2}. Write x, or leave the cell empty.`);
    }
    if (label === '' || (columns.includes('voted') && !isCorrected && cell('checked') === '')) return [];
    if (options?.includes(label) === false) {
      fail(`has the label "${label}" in row ${at + 2}. The options are ${options.join(', ')}.`);
    }
    if (cell('text') === '') fail(`has a label but no text in row ${at + 2}.`);
    const question = given.question ?? cell('question');
    if (question === '') {
      fail('does not say what was asked. Add --question "…", as you would give it to `ampmesh ask`.');
    }
    const one = {
      ask: `${question}\n\n${cell('text')}`,
      answers: [label],
      attach: [],
      expect: [],
      avoid: [],
      facts: [],
    };
    return [{ isCorrected, case: { ...one, options, subject: cell('subject') || undefined } }];
  });
  const kept = marked.filter((correction) => !isSkipped?.(correction.case));
  return {
    cases: kept.map((correction) => correction.case),
    isOnlyCorrections: kept.every(({ isCorrected }) => isCorrected),
    skippedCount: marked.length - kept.length,
  };
}
