import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { divideWindow, type ShardDemand } from './divide-window.ts';

const idle = (openCount: number, share = 0): ShardDemand => ({
  share,
  openCount,
  runningCount: 0,
  isFixed: false,
});

test.each<[string, number, ShardDemand[], boolean, number[]]>([
  ['four lanes share it, and a fifth shard stands by', 16, Array(5).fill(idle(100)), false, [4, 4, 4, 4, 0]],
  ['the first shard leaves room for those that follow', 16, [idle(100)], true, [4]],
  ['the only shard gets all', 16, [idle(100)], false, [16]],
  ['a window of one has one lane', 1, [idle(100), idle(100)], false, [1, 0]],
  ['a shard hands over what its last inputs do not need', 8, [idle(3, 8), idle(100)], false, [3, 5]],
  ['a paused shard keeps its share', 8, [{ ...idle(3, 6), isFixed: true }, idle(100)], false, [6, 2]],
  ['a smaller window takes from the largest first', 8, [idle(100, 14), idle(100, 2)], false, [6, 2]],
  ['running inputs count beyond their share', 8, [{ ...idle(7), runningCount: 7 }, idle(100)], false, [2, 1]],
])('%s', (_, size, shards, expectsMore, shares) => {
  expect(divideWindow(size, shards, expectsMore)).toEqual(shares);
});

test('however late the runners hear of their shares, the sum holds, and no room stays unused', async () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1, maxLength: 8 });
  const steps = fc.array(fc.record({ at: fc.nat(), ends: fc.nat(20), hears: fc.boolean() }), {
    maxLength: 200,
  });

  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 40 }), sizes, steps, (size, counts, moves) => {
      const shards = counts.map((openCount) => ({ ...idle(openCount), heard: 0 }));
      const sum = (of: (shard: (typeof shards)[number]) => number) =>
        shards.reduce((total, shard) => total + of(shard), 0);

      for (const { at, ends, hears } of moves) {
        for (const [index, share] of divideWindow(size, shards, false).entries()) {
          shards[index]!.share = share;
        }
        expect(sum(({ share }) => share)).toBe(
          Math.min(
            size,
            sum(({ openCount }) => openCount),
          ),
        );

        const shard = shards[at % shards.length]!;
        if (hears) shard.heard = shard.share;
        shard.openCount -= Math.min(ends, shard.runningCount);
        shard.runningCount = Math.min(shard.heard, shard.openCount);
        expect(sum(({ runningCount }) => runningCount)).toBeLessThanOrEqual(size);
      }
    }),
    { seed: 1 },
  );
});
