import { expect, test } from 'vitest';
import { checkResumedFlags } from './run-build.ts';

test('a resumed build takes its own tests again, and refuses a new one', () => {
  const terms = { tests: [{ command: 'npm test', isGate: true }] };
  expect(() => checkResumedFlags(terms, { test: ['npm test'] })).not.toThrow();
  expect(() => checkResumedFlags(terms, { test: ['npm test', 'npm run lint'] })).toThrow('AMP-1502');
});
