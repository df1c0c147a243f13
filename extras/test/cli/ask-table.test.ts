/** `ask` with a concrete question about a table, among agents that analyse tables: the figure and nothing else. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { bin } from '../../../test/harness/command.ts';
import { startMesh, type TestMesh } from '../agents/mesh.ts';

let mesh: TestMesh;
beforeAll(async () => {
  const agents = ['answer', 'statistics', 'csv-profile', 'trends', 'groups', 'report-writer'];
  mesh = await startMesh({ nodes: 1, agents });
});
afterAll(() => mesh.stop());

test.concurrent.each([
  {
    question: 'which customer bought the most and how much?',
    first: '**Ines** has the largest total amount: **40.5**.',
  },
  { question: 'how many orders came from Porto?', first: '**2** orders where city is Porto.' },
])('$question', async ({ question, first }) => {
  const [{ url, token }] = mesh.addresses as [{ url: string; token: string }];
  const table = join(mesh.folder, `orders-${first.length}.csv`);
  writeFileSync(table, 'customer,city,amount\nIness,Faro,12\nRui,Porto,31\nInes,Porto,20\nInes,Faro,20.5\n');
  const child = spawn(
    process.execPath,
    [bin, 'ask', question, '--attach', table, '--out', `${first.length}`],
    {
      cwd: mesh.folder,
      env: { ...process.env, AMPMESH_NODE: url, AMPMESH_TOKEN: token, AMPMESH_HOME: mesh.folder },
    },
  );
  let said = '';
  child.stdout.on('data', (chunk: Buffer) => {
    said += chunk.toString();
  });
  const [code] = (await once(child, 'close')) as [number];
  expect(code).toBe(0);
  const lines = said.trim().split('\n');
  expect(lines[0]).toBe(first);
  expect(lines.at(-1)).toMatch(/^\*Understood: /);
  expect(lines.length).toBeLessThan(12);
});
