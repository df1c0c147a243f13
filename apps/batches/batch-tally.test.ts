import { expect, test } from 'vitest';
import { BatchTally } from './batch-tally.ts';

test('errors that differ only in their ids form one group, which shows its first', () => {
  const errors = ['AMP-1505 late', 'row 2 is empty (req_8f3a)', 'AMP-1407 late', 'row 4 is empty (req_c1)'];
  const tally = new BatchTally(errors.length);
  for (const [at, error] of [...errors.entries()].reverse()) {
    tally.set(at + 1, { state: 'failed', serial: 1, round: 0, tries: 1, error });
  }

  expect(tally.summarize().errors).toEqual([
    { error: 'row 2 is empty (req_8f3a)', count: 2, first: 2 },
    { error: 'AMP-1505 late', count: 1, first: 1 },
    { error: 'AMP-1407 late', count: 1, first: 3 },
  ]);
});
