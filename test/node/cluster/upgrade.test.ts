import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { oldestRelease, release } from '../../../protocol/connections/releases.ts';

test('a node tells the version of its package', () => {
  expect(release).toBe(JSON.parse(readFileSync('package.json', 'utf8')).version);
});

test('the Python client tells the same release', () => {
  const source = readFileSync('python/ampmesh/protocol/releases.py', 'utf8');
  expect(source).toContain(`\nRELEASE = "${release}"\nOLDEST_RELEASE = "${oldestRelease}"`);
});

test('the published schemas allow new fields in node output, but not in agent input', () => {
  const {
    welcome,
    error,
    join: joining,
  } = JSON.parse(readFileSync('protocol/schema/edge.json', 'utf8')).$defs;
  expect([welcome, error, joining].map((schema) => schema.additionalProperties)).toEqual([
    undefined,
    undefined,
    false,
  ]);
});
