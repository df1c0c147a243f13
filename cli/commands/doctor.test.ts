import { expect, test } from 'vitest';
import { describeTolerance } from './doctor.ts';

test.each([
  [-1, 'stopped'],
  [0, 'could stop if one node fails'],
  [1, 'the failure of 1 node'],
  [2, 'the failure of 2 nodes'],
])('a tolerance of %i node failures ends in "%s"', (count, ending) => {
  expect(describeTolerance('queues', count)).toMatch(new RegExp(`${ending}$`));
});
