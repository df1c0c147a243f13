/** Settings mean what was written or stop the start; a command takes the node of its own project. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { findNodes } from '../../../cli/connect/find-nodes.ts';
import { publishLocalNode } from '../../../node/local/local-nodes.ts';
import { settleNode } from '../../../server/joined-mesh.ts';
import { resolveSettings } from '../../../server/settings.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-settings-'));
afterAll(() => rmSync(folder, { recursive: true }));

function read(text: string | Buffer) {
  const file = join(folder, 'node.yaml');
  writeFileSync(file, text);
  return resolveSettings({ flags: {}, environment: {}, file }).values;
}

test.each([
  ['gates: |\n  award\n  send mail\n', { gates: ['award', 'send mail'] }],
  ['data: ~/x', { data: join(homedir(), 'x') }],
  ['name: 2024.10\nmesh: "2024.10"', { name: '2024.10', mesh: '2024.10' }],
  [`swarmKey: ${'12'.repeat(32)}`, { swarmKey: '12'.repeat(32) }],
  [Buffer.from('\ufeffname: é\r\nport: 1\r\n', 'utf16le'), { name: 'é', port: 1 }],
])('a file means what was written, case %#', (text, values) => expect(read(text)).toMatchObject(values));

test.each([
  'mesh: 2024.10',
  'wakeThreshold:',
  'wakeThreshold: ""',
  'gates:\n  award\n  result',
  'gates: >\n  award\n  result',
  'gates: |\n  - award\n  - result',
  'bootstrap: localhost:4001',
  'data: ""',
  'port: 70000',
  'logLevel: loud',
])('%j stops the start with file, line and name', (text) => {
  expect(() => read(`name: a\n${text}\n`)).toThrow(`node.yaml:2:1: ${text.split(':')[0]} `);
});

test('a joined node remembers the flags of its join and those beside --remember, and no others', async () => {
  const link = { mesh: 'lab', bootstrap: ['/ip4/127.0.0.1/tcp/1'] };
  const listen = '/ip4/127.0.0.1/tcp/0';
  async function start(flags: object, joins = false) {
    const sources = { flags: { data: folder, ...flags }, environment: {} };
    const { values, passing, remember } = await settleNode(sources, joins ? link : undefined);
    remember();
    return { ...values, passing };
  }
  await expect(start({ remember: true })).rejects.toThrow(/joined with a link/);
  expect(
    (await start({ listen, host: '127.0.0.2', relay: true, embedderKey: 'secret' }, true)).passing,
  ).toEqual(['embedderKey']);
  expect(await start({ port: '1' })).toMatchObject({ port: 1, passing: ['port'] });
  await start({ gates: 'award', remember: true });
  expect(await start({})).toMatchObject({
    mesh: 'lab',
    host: ['127.0.0.2'],
    relay: true,
    port: 7700,
    gates: ['award'],
    embedderKey: '',
  });
  const workStore = 'nats://127.0.0.1:21222';
  expect((await start({ workStore, remember: true })).passing).toEqual([]);
  expect((await start({ workStore: 'nats://u:p@127.0.0.1:21222', remember: true })).passing).toEqual([
    'workStore',
  ]);
  expect(await start({})).toMatchObject({ workStore });
  expect((await start({ listen }, true)).host).toContain('127.0.0.1');
});

test("a command takes its own project's node, and never guesses", () => {
  vi.stubEnv('AMPMESH_HOME', folder);
  const here = vi.spyOn(process, 'cwd');
  onTestFinished(() => void vi.unstubAllEnvs().restoreAllMocks());
  const start = (name: string) =>
    publishLocalNode({
      name,
      pid: process.pid,
      mesh: 'default',
      agentUrl: '',
      httpUrl: '',
      tokenFile: '',
      startedAtMs: 0,
      folder: join(folder, name),
      isFirst: true,
    });
  const foundIn = (path: string) => {
    here.mockReturnValue(join(folder, path));
    return findNodes({ token: 't', json: true }, 'operator', {}).map(({ name }) => name);
  };
  start('one');
  expect(foundIn('elsewhere')).toEqual(['one']);
  mkdirSync(join(folder, 'two'));
  writeFileSync(join(folder, 'two/ampmesh.yaml'), '');
  expect(() => foundIn('two')).toThrow(/is not running/);
  start('two');
  expect(foundIn('two/below')).toEqual(['two']);
  expect(() => foundIn('elsewhere')).toThrow(/several projects.*"one".*"two"/);
});
