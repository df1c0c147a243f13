/** The inputs for which two batches have different results, as `ampmesh run show` compares them without right answers. */
import * as z from 'zod';
import type { BatchInput, Runs } from '../../apps/runs/index.ts';
import { cut } from './runs.ts';

export const comparisonQuery = z.object({ first: z.string(), second: z.string() });
export type ShownComparison = Awaited<ReturnType<typeof showComparison>>;

const rowsMax = 100;

export async function showComparison(runs: Runs, ids: z.infer<typeof comparisonQuery>) {
  const { changed, ...counts } = await runs.compare(ids.first, ids.second);
  const toCell = ({ number, state, output, error }: BatchInput) => ({
    number,
    state,
    text: cut(state === 'done' ? output : error),
  });

  const rows = changed
    .slice(0, rowsMax)
    .map(({ first, second }) => ({ input: cut(first.input), results: [first, second].map(toCell) }));
  return { ...counts, changedCount: changed.length, rows };
}
