import { expect, test } from 'vitest';
import { parseJsonExactly } from './json.ts';

test('an integer that a double would round keeps its digits at every position of a text', () => {
  const long = '9007199254740993';

  for (let length = 0; length < 40; length++) {
    for (const filler of ['x'.repeat(length), '7'.repeat(length)]) {
      expect(parseJsonExactly(`["${filler}",${long},12]`)).toEqual([filler, long, 12]);
      expect(parseJsonExactly(`${' '.repeat(length)}${long}`)).toBe(long);
    }
  }
});
