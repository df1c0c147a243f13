import { expect, test } from 'vitest';
import type { Runs } from '../../apps/runs/index.ts';
import { partial } from '../../test/harness/partial.ts';
import { showComparison } from './comparison.ts';

const done = { number: 1, input: 'Is it spam?', state: 'done', output: 'yes' };
const failed = { number: 7, input: 'Is it spam?', state: 'failed', error: 'Timeout' };

function compare(changed: readonly object[]) {
  const runs = partial<Runs>({ compare: async () => ({ sameCount: 5, unmatchedCount: 2, changed }) });
  return showComparison(runs, { first: 'old', second: 'new' });
}

test('a row has the input, and the output or the error of each batch', async () => {
  const results = [
    { number: 1, state: 'done', text: 'yes' },
    { number: 7, state: 'failed', text: 'Timeout' },
  ];

  expect(await compare([{ first: done, second: failed }])).toEqual({
    sameCount: 5,
    unmatchedCount: 2,
    changedCount: 1,
    rows: [{ input: 'Is it spam?', results }],
  });
});

test('all changed inputs are counted, although only the first hundred are listed', async () => {
  const { changedCount, rows } = await compare(Array(250).fill({ first: done, second: failed }));

  expect(changedCount).toBe(250);
  expect(rows).toHaveLength(100);
});
