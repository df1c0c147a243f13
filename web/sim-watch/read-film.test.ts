import { expect, test } from 'vitest';
import { parseParts } from './read-film.ts';

test('the player shows a hidden character of a goal as its code', () => {
  const json = JSON.stringify([{ type: 'frame', events: [{ words: 'Pay \u202e0001 euros' }] }]);
  expect(parseParts(json)).toEqual([{ type: 'frame', events: [{ words: 'Pay <U+202E>0001 euros' }] }]);
});
