/**
 * How well rewordings are recognised: `node test/answer-cache/score-rewordings.ts FILE [--list]`. The file is a JSON list of
 * `{ question, same: [...], different: [...] }`. All of its questions count as asked before.
 */
import { readFileSync } from 'node:fs';
import {
  createMatcher,
  describeMomentOrAction,
  listSimilar,
} from '../../client/answer-cache/question/index.ts';
import { openSynonyms } from '../../node/adapters/embedders/open-synonyms.ts';
import { createTableSimilarity } from '../../node/adapters/embedders/open-words.ts';

type Row = { readonly question: string } & Record<'same' | 'different', readonly string[]>;

const [file, flag] = process.argv.slice(2);
if (file === undefined) throw new Error('Name a file of labelled questions.');
const rows: readonly Row[] = JSON.parse(readFileSync(file, 'utf8'));
const questions = rows.map(({ question }) => question);
const [synonyms, similarity] = [openSynonyms(), createTableSimilarity()];

/** What `ampmesh ask` does with the second question after the first. */
function judge(first: string, second: string) {
  const hasFiles = /\b(attached|this|these)\b/i.test(first);
  if (describeMomentOrAction(first, hasFiles) !== undefined) return 'first not kept';
  if (describeMomentOrAction(second, hasFiles) !== undefined) return 'anew';
  if (createMatcher(second, { synonyms, hasFiles })(first).difference === undefined) return 'remembered';
  return listSimilar(second, questions, similarity)[0] === first ? 'offered' : 'anew';
}

const table: Record<string, Record<ReturnType<typeof judge> | 'of', number>> = {};
for (const label of ['same', 'different'] as const)
  for (const row of rows)
    for (const [at, second] of row[label].entries()) {
      const end = judge(row.question, second);
      for (const name of [label, `${label} ${at + 1}`]) {
        table[name] ??= { of: 0, remembered: 0, offered: 0, anew: 0, 'first not kept': 0 };
        table[name].of += 1;
        table[name][end] += 1;
      }
      if (flag === '--list' && (end === 'remembered') !== (label === 'same'))
        console.log(`${label}, ${end}: ${row.question} | ${second}`);
    }
console.table(table);
