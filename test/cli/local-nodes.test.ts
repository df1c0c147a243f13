/** How a command finds a node of this machine, and the token that opens it. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { findNodes } from '../../cli/connect/find-nodes.ts';
import { followAddress, publishLocalNode } from '../../node/local/local-nodes.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-local-'));
const tokenFile = join(folder, 'token');

function publish(name: string, port: number, pid = process.pid): void {
  publishLocalNode({
    name,
    pid,
    mesh: 'm',
    tokenFile,
    startedAtMs: port,
    agentUrl: `ws://127.0.0.1:${port}/amp/mesh`,
    httpUrl: `http://127.0.0.1:${port}`,
  });
}

beforeAll(() => {
  vi.stubEnv('AMPMESH_HOME', folder);
  writeFileSync(tokenFile, 'secret\n');
  publish('first', 7701);
});

afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true, force: true });
});

test.each([
  'first',
  'ws://127.0.0.1:7701',
  'ws://127.0.0.1:7701/amp/mesh',
  'http://127.0.0.1:7701/',
  'http://localhost:7701',
])('a local node addressed as %s is accessed with its own token', (node) => {
  expect(findNodes({ node }, 'operator', {})).toMatchObject([{ name: 'first', token: 'secret' }]);
});

test.each([
  'ws://127.0.0.1:7702',
  'ws://10.0.0.1:7701',
  'wss://127.0.0.1:7701',
  'ws://127.0.0.1.example:7701',
])('no other address gets that token: %s', (node) => {
  expect(findNodes({ node }, 'operator', {})).toMatchObject([{ token: '' }]);
  expect(findNodes({ node, tokenFile }, 'operator', {})).toMatchObject([{ token: 'secret' }]);
});

test('of two nodes with one name the older is taken, and both are named', () => {
  publish('twin', 7711);
  publish('twin', 7712, process.ppid);
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  expect(findNodes({ node: 'twin' }, 'operator', {})).toMatchObject([{ httpUrl: 'http://127.0.0.1:7711' }]);
  expect(write.mock.calls.join()).toMatch(/2 nodes here are called "twin".*:7711.*:7712/);
  write.mockRestore();
});

test('an agent connects to a node that started later, unless another was named or it belongs to another project', () => {
  const start = (name: string, isFirst: boolean, project = name) => {
    writeFileSync(join(folder, name), `token of ${name}`);
    return publishLocalNode({
      name,
      isFirst,
      pid: process.pid,
      mesh: 'moving',
      startedAtMs: 0,
      folder: project,
      agentUrl: name,
      httpUrl: name,
      tokenFile: join(folder, name),
    });
  };
  const stopOwn = start('own', true, process.cwd());
  const follow = (node?: string) => followAddress(findNodes({ node, json: true }, 'agent', {})[0]!);
  const free = follow();
  const named = follow('own');
  stopOwn();
  const stopForeign = start('foreign', true);
  expect(free.url).toBe('own');
  stopForeign();
  start('later', false);
  expect({ ...free }).toEqual({ url: 'later', token: 'token of later' });
  expect(named.url).toBe('own');
  start('own', true, process.cwd());
  expect(free.url).toBe('later');
});
