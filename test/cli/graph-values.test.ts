/** `ampmesh graph get` and `ampmesh graph set`, against a real node. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { readLifeMs } from '../../cli/commands/graph-write.ts';
import { openMemory } from '../../client.ts';
import { nodesInProcess } from '../harness/nodes.ts';
import { runCommand } from '../node/permissions/scene.ts';

const mesh = nodesInProcess();
const graph = (...words: string[]) => runCommand(mesh.nodes[0]!, 'graph', ...words);

async function readJson(...words: string[]) {
  const { text } = await graph(...words, '--json');
  return JSON.parse(text.split('\n').find((line) => /^([[{]|null)/.test(line)) ?? text);
}

beforeAll(async () => {
  vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'home'));
  await mesh.start();
});
afterAll(() => mesh.stop());

test('`get` fails for a subject without a value, but not for an empty graph', async () => {
  expect(await graph('get', '--environment', 'empty', '--json')).toEqual({ code: 0, text: '[]\n' });
  expect(await graph('get', 'cache', '--json')).toEqual({ code: 1, text: '[]\n' });
  expect(await graph('get', 'cache', 'port', '--json')).toEqual({ code: 1, text: 'null\n' });
});

test.each([
  ['5', 5],
  ['"5"', '5'],
  ['1.10', '1.10'],
  ['{ "a": [null] }', { a: [null] }],
  ['see [1]', 'see [1]'],
])('`set` stores %s as %j', async (typed, value) => {
  expect(await readJson('set', 'db', 'port', typed)).toEqual({
    id: expect.any(String),
    value,
    status: 'hypothesis',
  });
});

test.each([[['{a: 1}']], [[' [1']], [['1', '--expires', '999ms']], [['1', '--expires', 'soon']]])(
  '`set` refuses %j',
  async (words) => {
    expect((await graph('set', 'db', 'port', ...words)).text).toContain('AMP-1502');
  },
);

test('a report with `--expires` ends, and the shortest life is a second', async () => {
  expect(readLifeMs('1s')).toBe(1_000);
  await graph('set', 'door', 'state', 'open', '--expires', '1s');

  await expect.poll(() => readJson('get', 'door', 'state'), { interval: 500 }).toBeNull();
});

test('a report with `--environment` and its text are only in that graph', async () => {
  const staging = ['--environment', 'staging'];
  const { id } = await readJson('set', 'web', 'state', 'down', '--text', 'The site is down', ...staging);

  expect(await readJson('get', 'web', 'state', ...staging)).toMatchObject({ claim: { id } });
  expect((await graph('query', ...staging)).text).toContain('The site is down');
  expect(await readJson('get', 'web', 'state')).toBeNull();
});

test('the table names three agents for a value, counts the rest, and shows the other side', async () => {
  await graph('set', 'sky', 'state', 'dry');
  const claim = { type: 'fact', text: 'It rains', subject: 'sky', predicate: 'state', value: 'wet' } as const;
  for (const at of [1, 2, 3, 4]) await openMemory(await mesh.attach(0, `scout${at}`), 'commons').claim(claim);

  expect((await graph('get', 'sky')).text).toMatch(/"wet"\D+(scout\d\W+){3}\D+ 1 \D+person.*"dry"/);
});
