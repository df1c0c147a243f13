/** The product in a copy of the project that has no `extras/` folder. */

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readFirstLine, spawnNode } from '../../node/local/spawn-node.ts';
import { until } from '../harness/nodes.ts';
import { isLong } from '../tiers.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const copy = mkdtempSync(join(tmpdir(), 'ampmesh-without-extras-'));
const command = join(copy, 'cli/ampmesh.js');
const options = { cwd: copy, env: { ...process.env, AMPMESH_HOME: join(copy, 'data/home') } };
const children: ChildProcess[] = [];

const run = async (...args: string[]) => (await promisify(execFile)(process.execPath, args, options)).stdout;

function start(...args: string[]) {
  const child = spawn(process.execPath, args, options);
  children.push(child);
  return child;
}

beforeAll(() => {
  const isKept = (path: string) =>
    relative(root, path) !== 'extras' &&
    !/^(node_modules|dist|\.git|\.scratch|\.ampmesh)$/.test(basename(path));
  cpSync(root, copy, { recursive: true, filter: isKept });
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));
});

afterAll(() => {
  for (const child of children) child.kill('SIGKILL');
  rmSync(copy, { recursive: true, force: true, maxRetries: 3 });
});

// In CI, `tidy.test.ts` checks that nothing imports from extras.
test.runIf(isLong)(
  'the project type-checks, with its tests',
  async () => {
    expect(await run(join(root, 'node_modules/typescript/bin/tsc'), '-p', '.', '--checkers', '1')).toBe('');
  },
  600_000,
);

test('node, share, search and ask work', async () => {
  children.push((await spawnNode({ command, name: 'one', data: join(copy, 'data'), mesh: 'plain' })).process);
  const worker = start('examples/worker.ts');
  await readFirstLine('The worker', worker, worker.stdout, (line) => line);
  start(command, 'share', 'examples/team/handbook');
  await until(async () => /\.md/.test(await run(command, 'search', 'days of leave').catch(String)));
  expect(await run(command, 'ask', 'Count the words: one two three')).toContain('6 words');
});

test('a user’s own simulation works', async () => {
  await run(command, 'sim', 'new', 'my-swarm');
  expect(await run(command, 'sim', 'run', 'my-swarm.yaml', '--set', 'peers=5', '--seeds', '1..1')).toContain(
    'reached 5',
  );
});

test.each(['demo --once', 'bench teams', 'sim list', 'sim run votes-correlated', 'sim replicate --all'])(
  '`%s` reports the missing folder',
  async (line) => {
    await expect(run(command, ...line.split(' '))).rejects.toMatchObject({
      stderr: expect.stringContaining('AMP-1508'),
    });
  },
);
