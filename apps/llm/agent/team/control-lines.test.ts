import { expect, test } from 'vitest';
import { readConflict } from './control-lines.ts';

test('the example of the rule is a conflict only if a source has its figures', () => {
  const countSides = (...texts: string[]) =>
    readConflict(
      'CONFLICT: 12 km [2] | 15 km [1]',
      texts.map((text) => ({ by: 'ann', text })),
    ).length;
  expect(countSides('Corvane has stock.', 'Order by 15 November.')).toBe(0);
  expect(countSides('It is 15 kilometres away.', 'It is 12 km away.')).toBe(2);
});
