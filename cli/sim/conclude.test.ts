import { expect, test } from 'vitest';
import type { OpenedResults } from '../../sim/scenario/results-folder.ts';
import { describeUnfinished } from './conclude.ts';

test('an unfinished experiment names its folder, and mentions shards only if it has them', () => {
  const results = { record: { runs: ['a', 'b'] }, runs: [], failed: [] } as unknown as OpenedResults;
  expect(describeUnfinished(results, 'none', false)).toMatch(/^(?!.*shard).*0 of 2 runs.*folder is "none"/);
  expect(describeUnfinished(results, 'one', true)).toContain('sim merge');
});
