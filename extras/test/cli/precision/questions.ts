/** Questions about facts that are hidden in sources. All are invented, model-written and model-labelled. */
import { readFileSync } from 'node:fs';

/** `key` is a regular expression that matches a quotation of the fact. */
export type Fact = { readonly key: string } & (
  | { readonly in: 'note' | 'list'; readonly text: string }
  | { readonly in: 'log'; readonly file: string; readonly text: string }
  | { readonly in: 'row'; readonly table: string; readonly row: readonly string[] }
  | { readonly in: 'commit'; readonly file: string; readonly text: string; readonly body: string }
  | { readonly in: 'background' }
);

export interface Question {
  readonly kind: 'chain' | 'fact' | 'none';
  readonly question: string;
  readonly reworded?: string;
  readonly facts: readonly Fact[];
}

export function readQuestions(set: 'design' | 'tuning'): Question[] {
  const lines = readFileSync(new URL(`${set}.jsonl`, import.meta.url), 'utf8')
    .trim()
    .split('\n');
  return lines.map((line) => JSON.parse(line));
}
