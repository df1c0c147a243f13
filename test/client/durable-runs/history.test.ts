import { expect, test } from 'vitest';
import { findViolations, type Operation } from './history.ts';

test('the check finds a lost, a repeated, a failed and a reordered update, and a stale read', () => {
  const call = (id: number, result: Operation['result'], isRead = false) =>
    ({ id, key: 'k', isRead, start: 2 * id, end: 2 * id + 1, result }) satisfies Operation;
  const check = (ids: number[], ...operations: Operation[]) => findViolations(operations, ids).join();
  expect(check([2, 1], call(1, 'unknown'), call(2, 1), call(3, 2, true), call(4, 'unknown'))).toBe('');
  expect(check([2], call(1, 1), call(2, 1))).toContain('was lost');
  expect(check([1, 1], call(1, 'unknown'))).toContain('twice');
  expect(check([1], call(1, 'failed'))).toContain('but was applied');
  expect(check([2, 1], call(1, 2), call(2, 1))).toContain('out of order');
  expect(check([1], call(1, 1), call(2, 0, true))).toContain('out of order');
});
