/** The rows of a `labels.csv` that a trial has recorded. They stay checked in later runs, and must not count again. */
import { hash } from 'node:crypto';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { EvalCase } from '../../apps/scores/index.ts';
import { labelsFile } from '../../protocol/job/labels.ts';

/** A spreadsheet may change the line breaks inside a cell. */
const digestOf = ({ ask, answers }: EvalCase) => hash('sha256', JSON.stringify([ask.split(/\s+/), answers]));

/** Returns `undefined` unless `csv` is the table of a labelling run, in that run's folder. */
export function openLearnedRows(csv: string) {
  if (basename(csv) !== labelsFile || !existsSync(join(dirname(csv), 'job.json'))) return undefined;
  const path = join(dirname(csv), '.learned');
  const known = new Set(existsSync(path) ? readFileSync(path, 'utf8').split('\n') : []);
  return {
    path,
    has: (evalCase: EvalCase) => known.has(digestOf(evalCase)),
    add: (evalCase: EvalCase) => appendFileSync(path, `\n${digestOf(evalCase)}`, { mode: 0o600 }),
  };
}
