import { expect, test } from 'vitest';
import { groupsMax } from '../batch-tally.ts';
import type { ErrorGroup } from '../stored-batch.ts';
import { addSums, removeInputs } from './shard-sums.ts';
import type { ShardSums } from './stored-shards.ts';

const groupOf = (error: string, count: number, first: number) => ({ error, count, first });
const billOf = (calls: number) => ({ calls, tokens: 100 * calls, cost: calls, byAgent: {} });

function sumsOf(done: number, ...errors: readonly ErrorGroup[]): ShardSums {
  const failed = errors.reduce((sum, { count }) => sum + count, 0);
  return { counts: { waiting: 0, running: 0, done, failed, unknown: 0 }, errors };
}

test('the counts, bills and forfeits of shards add up', () => {
  const first = { ...sumsOf(3), bill: billOf(1) };
  const second = { ...sumsOf(4), bill: billOf(2), forfeited: { calls: 1 } };

  expect(addSums(first, second)).toMatchObject({ ...sumsOf(7), bill: billOf(3), forfeited: { calls: 1 } });
  expect(addSums(sumsOf(3), sumsOf(4))).toEqual(sumsOf(7));
});

test('similar errors of two shards are one group, with the text of its earliest input', () => {
  const early = sumsOf(0, groupOf('No order 17', 1, 2));
  const late = sumsOf(0, groupOf('No order 99', 2, 11));

  expect(addSums(early, late).errors).toEqual([groupOf('No order 17', 3, 2)]);
  expect(addSums(late, early).errors).toEqual([groupOf('No order 17', 3, 2)]);
});

test('the most frequent errors are kept, and come first', () => {
  const rare = Array.from({ length: groupsMax }, (_, at) => groupOf('x'.repeat(at + 1), 1, at + 1));
  const frequent = groupOf('Timeout', 5, 50);

  expect(addSums(sumsOf(0, ...rare), sumsOf(0, frequent)).errors).toEqual([frequent, ...rare.slice(0, -1)]);
});

test('inputs that run again leave the counts and the errors, but their cost stays', () => {
  const closed = { ...sumsOf(5, groupOf('Timeout', 3, 1), groupOf('Refused', 2, 4)), bill: billOf(10) };
  const repeated = sumsOf(0, groupOf('Timeout', 3, 1), groupOf('Refused', 1, 9));

  expect(removeInputs(closed, repeated)).toEqual({
    ...sumsOf(5, groupOf('Refused', 1, 4)),
    bill: billOf(10),
  });
});
