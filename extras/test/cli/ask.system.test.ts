/** `ampmesh ask` as a process, against a real node and real example agents. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { bin } from '../../../test/harness/command.ts';
import { startMesh, type TestMesh } from '../agents/mesh.ts';

const question = 'compute the mean and median of the amount column';
let mesh: TestMesh;
let table: string;
beforeAll(async () => {
  mesh = await startMesh({ nodes: 1, agents: ['statistics', 'outliers'] });
  table = join(mesh.folder, 's.csv');
  writeFileSync(table, 'region,amount\nnorth,10\nsouth,20.5\nwest,31\neast,12.25\nnorth,99\n');
});
afterAll(() => mesh.stop());

/** Run it to its end; `interruptAt`: a word on stderr after which Ctrl-C is pressed. */
async function runAsk(args: readonly string[], { input = '', interruptAt = '' } = {}) {
  const [{ url, token }] = mesh.addresses as [{ url: string; token: string }];
  const child = spawn(process.execPath, [bin, 'ask', ...args], {
    cwd: mesh.folder,
    env: { ...process.env, AMPMESH_NODE: url, AMPMESH_TOKEN: token, AMPMESH_HOME: mesh.folder },
  });
  const said = { stdout: '', stderr: '' };
  child.stdout.on('data', (chunk: Buffer) => {
    said.stdout += chunk.toString();
  });
  child.stderr.on('data', (chunk: Buffer) => {
    const wasThere = said.stderr.includes(interruptAt);
    said.stderr += chunk.toString();
    if (interruptAt !== '' && !wasThere && said.stderr.includes(interruptAt)) child.kill('SIGINT');
  });
  child.stdin.end(input);
  const [code] = (await once(child, 'close')) as [number];
  return { code, ...said };
}

test('the figures that were asked for stand first on the terminal, in the folder and in the JSON', async () => {
  const asked = await runAsk(['--attach', table, question, '--out', 'one']);
  expect(asked.code, asked.stderr).toBe(0);
  // If the second agent contributes in time, each part has a heading.
  const first = asked.stdout
    .replace(/^## .*\n\n/m, '')
    .split('\n')
    .slice(0, 5)
    .join('\n');
  expect(first).toMatch(/mean \| median/);
  expect(first).toMatch(/34\.55 \| 20\.5 /);
  expect(readFileSync(join(mesh.folder, 'one/answer.md'), 'utf8')).toContain(asked.stdout.trim());
  const json = await runAsk(['-', '--attach', table, '--out', 'two', '--json'], { input: question });
  const { answer, contributions, end } = JSON.parse(json.stdout);
  expect([end, answer]).toEqual(['complete', asked.stdout.trim()]);
  expect(
    contributions.find((contribution: { by: string }) => contribution.by === 'statistics').content.markdown,
  ).toContain('34.55');
});

test('a question about a file that is not attached gets advice on attaching it', async () => {
  for (const forgotten of [[], ['sales.csv'], ['--file', 'sales.csv']]) {
    const asked = await runAsk(['which branch sold the most?', ...forgotten]);
    expect(asked.code).not.toBe(0);
    expect(asked.stderr).toContain('attach your file with --attach FILE');
  }
});

test('Ctrl-C delivers partial results and exits 130, and unsendable input is reported before the start', async () => {
  const stopped = await runAsk([question, '--attach', table, '--out', 'three', '--fresh'], {
    interruptAt: 'proposes',
  });
  expect(stopped.code, stopped.stderr).toBe(130);
  expect(existsSync(join(mesh.folder, 'three/answer.md'))).toBe(true);
  const refused = await runAsk([question, '--attach', 'nowhere.csv', '/dev/null']);
  expect(refused.code).toBe(2);
  expect(refused.stderr).toContain('nowhere.csv does not exist; /dev/null is not a file');
});
