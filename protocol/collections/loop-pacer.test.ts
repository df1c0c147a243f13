import { expect, test } from 'vitest';
import { createLoopPacer, turnSizeMax } from './loop-pacer.ts';

test('a burst passes in order over several turns, and a later value at once', async () => {
  const deferred: (() => void)[] = [];
  const pace = createLoopPacer((action) => deferred.push(action));
  const values = Array.from({ length: 2 * turnSizeMax + 1 }, (_, at) => at);
  const passed: number[] = [];
  for (const value of values) void Promise.resolve(pace(value)).then(() => passed.push(value));

  for (const count of [turnSizeMax, 2 * turnSizeMax, values.length]) {
    await Promise.resolve();
    expect(passed).toEqual(values.slice(0, count));
    deferred.shift()!();
  }
  expect(deferred).toEqual([]);
  expect(pace('later')).toBe('later');
});
