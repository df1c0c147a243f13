import { expect, test } from 'vitest';
import { compareBatches } from './compare-batches.ts';
import type { BatchInput } from './read-batch.ts';

async function* list(...pairs: readonly (readonly [input: string, output: string])[]) {
  for (const [input, output] of pairs) yield { input, output, state: 'done' } as BatchInput;
}

test('equal inputs are matched one to one, and each of the rest counts', async () => {
  const firsts = list(['a', 'x'], ['b', 'x'], ['b', 'x'], ['b', 'x'], ['c', 'x']);
  const seconds = list(['c', 'y'], ['b', 'x'], ['d', 'x']);

  expect(await compareBatches(firsts, seconds)).toMatchObject({
    sameCount: 1,
    changed: [{ first: { output: 'x' }, second: { output: 'y' } }],
    unmatchedCount: 4,
  });
});
