/** The scores of batches, for `GET /scores` and the web UI. */
import * as z from 'zod';
import type { Runs } from '../../apps/runs/index.ts';
import { checkOptions } from '../../client/define/index.ts';

const name = z.string().min(1).optional();
/** The most batches in one request, because each batch is read whole. */
const batchesMax = 16;
export const runsShape = z.array(z.string()).min(1).max(batchesMax);

const queryShape = {
  runs: z
    .string()
    .transform((text) => text.split(','))
    .pipe(runsShape),
  expect: name,
  field: name,
  by: name,
  verdicts: name,
  count: z.coerce.number().int().min(0).default(100),
  environment: name,
};

/** @throws AmpError AMP-1502 */
export async function readScores(runs: Runs, query: object) {
  checkOptions('The query', query, queryShape);
  const { runs: batches, count, ...init } = z.object(queryShape).parse(query);
  const { scoreBatches } = await import('../../apps/scores/index.ts');
  const { rows, ...scores } = await scoreBatches(runs, batches, init);
  return { ...scores, rows: rows.slice(0, count), rowCount: rows.length };
}
