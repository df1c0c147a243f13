import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { describeOverlaps } from './overlapping-shares.ts';

const outer = mkdtempSync(join(tmpdir(), 'ampmesh-overlap-'));
const inner = join(outer, 'clients');
mkdirSync(inner);
for (const file of ['pay.md', 'clients/pay.md', 'clients/open.md']) writeFileSync(join(outer, file), 'text');
afterAll(() => rmSync(outer, { recursive: true }));

test.each([
  [['/clients/pay.md'], [], ['"inner" shares files that "outer" excludes: pay.md. ']],
  [[], ['pay.md'], ['"outer" shares files that "inner" excludes: clients/pay.md. ']],
  [['pay.md'], ['pay.md'], []],
  [['/pay.md'], [], []],
])('nested shares that exclude %j and %j get the warnings %j', (ofOuter, ofInner, warnings) => {
  const parts = { outer: { folder: outer, exclude: ofOuter }, inner: { folder: inner, exclude: ofInner } };
  for (const added of Object.keys(parts))
    expect(describeOverlaps(added, parts)).toEqual(warnings.map((one) => expect.stringContaining(one)));
});

test('a copy of an excluded file gets a warning, and another file of that name does not', () => {
  const copy = mkdtempSync(join(tmpdir(), 'ampmesh-copy-'));
  onTestFinished(() => rmSync(copy, { recursive: true }));
  const parts = { outer: { folder: outer, exclude: ['pay.md'] }, copy: { folder: copy } };
  writeFileSync(join(copy, 'pay.md'), 'text');
  expect(describeOverlaps('copy', parts)).toEqual([expect.stringContaining('excludes: pay.md. ')]);
  writeFileSync(join(copy, 'pay.md'), 'another text');
  expect(describeOverlaps('copy', parts)).toEqual([]);
});
