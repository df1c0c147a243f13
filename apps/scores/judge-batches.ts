/** Lets a skill judge the results of batches, in a batch of its own. */
import type { Runs, StartBatchInit } from '../runs/index.ts';
import { outputText } from '../workflows/index.ts';
import { identifyResult, readSamples, type ScoreBatchesInit } from './score-batches.ts';

const request =
  'Judge whether the output answers the input correctly. End with a line that is only "right" or "wrong".';

/**
 * Returns the id that `scoreBatches` takes as `verdicts`. The judge gets those of the texts `input`, `output` and
 * `expected` that its schema has, or without a schema a prompt with all.
 */
export async function judgeBatches(
  runs: Runs,
  batches: readonly string[],
  skill: string,
  { expect, field, ...init }: Pick<ScoreBatchesInit, 'expect' | 'field'> & Pick<StartBatchInit, 'budget'>,
): Promise<string> {
  const read = await Promise.all(
    batches.map((batch) => readSamples(runs, batch, { expect, field, verdicts: '' })),
  );
  const done = read.flatMap(({ samples }) => samples.filter(({ output }) => output !== undefined));
  const distinct = new Map(done.map((sample) => [identifyResult(sample), sample]));
  const judge = await runs.findSkill(skill);
  const fields = judge.schemas.input?.properties;

  const inputs = distinct.values().map(({ input, output, expected }) => {
    const parts = Object.entries({ input, output, ...(expect && { expected }) }).map(
      ([name, value]) => [name, outputText(value)] as const,
    );
    if (fields !== undefined) return Object.fromEntries(parts.filter(([name]) => name in fields));
    return `${request}\n\n${JSON.stringify(Object.fromEntries(parts), null, 2)}`;
  });
  return runs.startBatch(judge, [...inputs], {
    ...init,
    kept: [...distinct.keys()].map((result) => ({ result })),
  });
}
