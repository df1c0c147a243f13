/** Runs every operation with every kind of agent. `vitest run -u` on this file writes the table in docs/reference/agent-kinds.md. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ampmesh, fromRoot, untilAble } from '../../harness/integration-mesh.ts';
import { names, observer, reasons, rows, started, testOperations, world } from './kinds/test-operations.ts';

const { mesh, launch } = world;

testOperations();

test('a command searches documents, and is told what is wrong with a call', async () => {
  const { perform } = started.kinds.Command;
  expect(await perform('search_documents', { query: 'tea' })).toContain('"passages":[]');
  expect(await perform('constructor', {})).toContain('The operations are');
  expect(await perform('add_memory', { stance: 'support' })).toContain('AMP-1502');
});

test('an agent that does not vote is named with its reason, and is not run', async () => {
  launch([
    ...ampmesh,
    'agent',
    'run',
    '--name',
    'payer',
    '--can',
    'Pays supplier invoices',
    '--',
    'touch',
    'paid',
  ]);
  await untilAble(observer, 'payer-0');
  const asked = ['Pay?', '--option', 'yes', 'no', '--who', 'Pays supplier invoices', '--count', '1'];
  const { code, stderr } = await launch([...ampmesh, 'decisions', 'ask', ...asked]).ended;
  expect([code !== 0, stderr]).toEqual([
    true,
    expect.stringMatching(/payer-0 does not vote:\s+it was started without\s+--vote/),
  ]);
  expect(() => readFileSync(join(mesh.folder, 'paid'))).toThrow('ENOENT');
});

test('docs/reference/agent-kinds.md shows this table, with a reason for each gap', async () => {
  const numberOf = (reason: string) => Object.keys(reasons).indexOf(reason) + 1;
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  const table = [
    line(['Operation', ...names]),
    `|${'---|'.repeat(names.length + 1)}`,
    ...Object.entries(rows).map(([title, { gaps = {} }]) =>
      line([
        title,
        ...names.map((name) => (gaps[name] === undefined ? 'yes' : `no (${numberOf(gaps[name])})`)),
      ]),
    ),
    '',
    ...Object.values(reasons).map((reason, at) => `${at + 1}. ${reason}`),
  ].join('\n');
  const path = fromRoot('docs/reference/agent-kinds.md');
  const page = readFileSync(path, 'utf8').replace(
    /(?<=<!-- table -->\n)[\s\S]*(?=<!-- \/table -->)/,
    `${table}\n`,
  );
  await expect(page).toMatchFileSnapshot(path);
});
