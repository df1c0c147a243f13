import { expect, test } from 'vitest';
import { listHeld } from './loaded-models.ts';

test.each([
  ['a', '', 'a'],
  ['a', 'aa', 'a'],
  ['', 'b', 'b'],
  ['a', 'aba', 'b'],
  ['a', 'bc', 'c'],
  ['ab', 'c', 'abc'],
])('a server with the models "%s" and calls for "%s" will hold "%s"', (listed, running, held) => {
  expect(listHeld([...listed], [...running]).join('')).toBe(held);
});
