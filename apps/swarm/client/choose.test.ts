import { expect, test } from 'vitest';
import { chooseParent } from './choose.ts';

test('a worse parent is drawn only after the best one was tried', () => {
  const choose = (tried: number) =>
    chooseParent(
      [tried, 0].map((tryCount, rank) => ({ score: -rank, isVerified: true, tried: tryCount, improved: 0 })),
      () => 0.999,
    );
  expect([choose(0), choose(1)]).toEqual([0, 1]);
});
