import { expect, test } from 'vitest';
import { readSpans } from './read-spans.ts';

test('a byte order mark is ignored, and a text that is cut short gets the reason of the parser', () => {
  expect(readSpans('\ufeff{"resourceSpans":[]}')).toEqual([]);
  expect(() => readSpans('{"resourceSpans":[{"a')).toThrow(/Line 1 .*Unterminated string/);
});
