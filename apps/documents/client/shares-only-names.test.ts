import { expect, test } from 'vitest';
import { sharesOnlyNames } from './shares-only-names.ts';

const passage = 'Steam scalded Tobin Wrayford at kettle 2.';

test.each([
  ['Who does Tobin Wrayford report to?', true],
  ['who does tobin wrayford report to', true],
  ['When was Tobin Wrayford scalded?', false],
  ['Who is Tobin Wrayford?', false],
  ['Who was burnt?', false],
])('“%s” shares only names with a passage: %s', (query, isOnlyNames) => {
  expect(sharesOnlyNames(query, passage)).toBe(isOnlyNames);
});
