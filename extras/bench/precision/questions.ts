/** The questions of `bench precision`. All are invented, model-written and model-labelled. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readPackageInfo } from '../../../node/package-info.ts';
import { AmpError } from '../../../protocol/errors.ts';

/** `key` is a regular expression that matches a quotation of the fact. */
export type Fact = { readonly key: string } & (
  | { readonly in: 'note' | 'list'; readonly text: string }
  | { readonly in: 'log'; readonly file: string; readonly text: string }
  | { readonly in: 'row'; readonly table: string; readonly row: readonly string[] }
  | { readonly in: 'commit'; readonly file: string; readonly text: string; readonly body: string }
  | { readonly in: 'background' }
);

export interface Question {
  readonly kind: 'chain' | 'fact' | 'none' | 'reworded' | 'prose';
  readonly question: string;
  readonly reworded?: string;
  readonly facts: readonly Fact[];
}

interface Prose {
  readonly chains: readonly { readonly question: string; readonly facts: readonly string[] }[];
  readonly others: readonly string[];
}

/** The follower was tuned on all but `held-out`. */
const sets = ['held-out', 'tuning', 'tuning-2', 'tuning-3', 'design'];

export function readQuestions(set: string): Question[] {
  if (!sets.includes(set)) throw new AmpError('AMP-1502', `--part must be one of ${sets.join(', ')}.`);
  const lines = readFromClone(`extras/bench/precision/${set}.jsonl`).trim().split('\n');
  return lines.map((line) => JSON.parse(line));
}

export function reword(questions: readonly Question[]): Question[] {
  return questions.flatMap(({ reworded, facts }) =>
    reworded === undefined || facts.length === 0 ? [] : { kind: 'reworded', question: reworded, facts },
  );
}

/** Chains whose notes are mostly linked by ordinary words, and all notes among which they lie. */
export function readProse() {
  const { chains, others }: Prose = JSON.parse(readFromClone('test/data/pooling/chains.json'));
  const questions = chains.map(
    ({ question, facts }): Question => ({
      kind: 'prose',
      question,
      facts: facts.map((text) => ({ in: 'background', key: text.replaceAll(/\W+/g, '\\W+') })),
    }),
  );
  return { questions, notes: [...chains.flatMap(({ facts }) => facts), ...others] };
}

function readFromClone(file: string): string {
  const path = join(readPackageInfo().root, file);
  if (!existsSync(path)) throw new AmpError('AMP-1502', `This benchmark needs a clone, which has ${file}.`);
  return readFileSync(path, 'utf8');
}
