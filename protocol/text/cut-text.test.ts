import { expect, test } from 'vitest';
import { cutText } from './cut-text.ts';
import { mendTexts } from './mend-texts.ts';

const characters = ['a', '请', '🚀', '👩‍👩‍👧', '🇸🇪', 'e\u0301', '\0', '🇩🇪', '👍🏽', 'z'];

test('a cut keeps every whole character that fits, and no part of another', () => {
  const text = characters.join('');
  const starts = characters.map((_, count) => characters.slice(0, count + 1).join(''));

  for (let lengthMax = 1; lengthMax <= text.length + 1; lengthMax++) {
    expect(cutText(text, lengthMax)).toBe(starts.findLast(({ length }) => length <= lengthMax));
  }
});

test('a character that is longer than the limit is cut between its code points', () => {
  expect(cutText('👩‍👩‍👧', 4)).toBe('👩‍');
  expect(cutText('🚀', 1)).toBe('');
  expect(cutText(`ab${'\u0301'.repeat(100)}`, 50)).toHaveLength(50);
});

test('half a pair that the text already had is replaced', () => {
  expect(cutText('a\ud83d', 9)).toBe('a\ufffd');
  expect(mendTexts({ 'k\ud83d': ['\ude80', '\\ud83d', '🚀'] })).toEqual({
    'k\ufffd': ['\ufffd', '\\ud83d', '🚀'],
  });
});

test('keys that mending would merge are refused', () => {
  expect(() => mendTexts({ content: { '\ud83d': 1, '\ud83e': 2 } })).toThrow(/AMP-1001.*`content`/);
});
