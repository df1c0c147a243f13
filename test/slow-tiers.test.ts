/** The slow tiers run rarely. These checks find at once what would make them useless. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { guards } from './apps/privacy/guards.ts';
import { plantedBugs as consensusBugs } from './protocol/consensus/planted-bugs.ts';
import { plantedBugs as peerBugs } from './sim/peers/planted-bugs.ts';
import { longFiles } from './tier-lists.ts';

const root = join(import.meta.dirname, '..');
const read = (file: string) => readFileSync(join(root, file), 'utf8');

test('each planted bug has exactly one place in the code', () => {
  const inConsensus = consensusBugs
    .flatMap(({ patches }) => patches)
    .map(({ file, find }) => ({ file: `protocol/consensus/${file}`, find }));

  const lost = [...peerBugs, ...inConsensus].filter(({ file, find }) => read(file).split(find).length !== 2);
  expect(lost).toEqual([]);
});

test('each planted bug of a peer names a checker that exists', () => {
  const checkers = read('sim/peers/ledger.ts') + read('sim/peers/space-checkers.ts');
  expect(peerBugs.filter(({ checker }) => !checkers.includes(`name: '${checker}'`))).toEqual([]);
});

test('each guard that the privacy tests remove is in the code', () => {
  expect(Object.values(guards).filter(([file, code]) => !read(file).includes(code))).toEqual([]);
});

test('each long file belongs to a group with a duration in test/README.md, and each filter selects a file', () => {
  const [, table] = /## Long tests(.*)/s.exec(read('test/README.md'))!;
  const filters = [...table!.matchAll(/^\| `([^|]+)` \| \d+ \|/gm)].flatMap(([, cell]) =>
    cell!.split('`, `'),
  );
  const files = globSync('{apps,extras,sim,test}/**/*.test.ts', {
    cwd: root,
    exclude: ['**/node_modules'],
  }).map((file) => file.replaceAll('\\', '/'));

  const long = [...longFiles, ...files.filter((file) => file.endsWith('.long.test.ts'))];
  expect(long.filter((file) => !filters.some((filter) => file.includes(filter)))).toEqual([]);
  expect(filters.filter((filter) => !files.some((file) => file.includes(filter)))).toEqual([]);
});
