import { expect, test } from 'vitest';
import { calculate } from './calculate.ts';

test.each([
  ['0.1 + 0.2', '0.3'],
  ['(120.50 + 80) * 1.19 - -2 / 4', '239.095'],
  ['2026-03-31 - 45 days', '2026-02-14'],
  ['2024-01-31 + 1 month + 1 week', '2024-03-07'],
  ['2026-03-01 - 2026-02-01', '28 days'],
])('%s is %s', (expression, value) => expect(calculate(expression)).toBe(value));

test.each(['48', '1,250 + 3', '1 / 0', '(1 + 2', 'process.exit()', '2026-02-30 + 1 day'])(
  '%s is refused',
  (expression) => expect(() => calculate(expression)).toThrow(),
);
