import { expect, test } from 'vitest';
import { mergeCopies } from './merge-copies.ts';

test('a copy that two searches find is listed once, and a passage is no copy of itself', () => {
  const found = ['a.md', 'b.md'].map((file) => ({
    name: 'legal',
    file,
    text: 'English law applies.',
    score: 0.6,
  }));
  const merged = mergeCopies([...mergeCopies(found), ...found]);
  expect(merged.map(({ file }) => file)).toEqual(['a.md']);
  expect(merged[0]).toHaveProperty('copies', [{ name: 'legal', file: 'b.md' }]);
});
