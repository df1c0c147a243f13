import { expect, test } from 'vitest';
import { parseNeeds } from './needs.ts';

test('an invalid requirement is refused with an example of valid ones', () => {
  expect(() => parseNeeds('gpu')).toThrow('gpu-memory=16GB');
});
