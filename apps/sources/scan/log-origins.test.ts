import { expect, test } from 'vitest';
import { findOrigin } from './log-origins.ts';

const files = new Set(['app.log', 'shop/app.log', 'output']);

test.each([
  ['app.log.2.gz', 'app.log'],
  ['app.log-20270102.bak', 'app.log'],
  ['app-2027-01-02.log', 'app.log'],
  ['old/app.log.1', 'app.log'],
  ['shop/app.log.1', 'shop/app.log'],
  ['gone.log.3', 'gone.log'],
  ['output.1', 'output'],
])('%s comes from %s', (file, origin) => {
  expect(findOrigin(file, files)).toBe(origin);
});

test.each(['blog/app.log', 'app.1.log', 'app.log-shop', 'output-2', '10.0.0.1'])(
  '%s is a log of its own',
  (file) => {
    expect(findOrigin(file, files)).toBe(file);
  },
);
