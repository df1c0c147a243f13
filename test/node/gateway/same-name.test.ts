/** A hosted agent that starts again under its name is the same agent, without its program's doing. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import {
  type Agent,
  type AgentInit,
  connectAgent,
  createAgentKey,
  createMemoryStore,
} from '../../../client.ts';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import type { AmpError } from '../../../protocol/errors.ts';
import { spawnNode } from '../../harness/command.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-name-'));
let node: NodeProcess;
const startNode = () => spawnNode({ name: 'node', data: folder, mesh: folder.slice(-6) });

beforeAll(async () => {
  vi.stubEnv('AMPMESH_HOME', join(folder, 'home'));
  node = await startNode();
});
afterAll(async () => {
  await node.stop();
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

const start = (name: string, rest: Partial<AgentInit> = {}): Promise<Agent> =>
  // As a program reads it from the file: with its line feed.
  connectAgent({ nodes: [{ url: node.agentUrl, token: `${node.token}\n` }], name, ...rest });

test('the next run is the same agent; while one runs, another is refused and told how', async () => {
  const first = await start('counter');
  await expect(start('counter')).rejects.toMatchObject({ code: 'AMP-1205', message: /AMPMESH_HOME/ });
  first.close();
  const second = await start('counter');
  expect(second.did).toBe(first.did);
  second.close();
});

test('of two programs with one key, the later one takes over and the earlier one ends', async () => {
  const key = await createAgentKey();
  const first = await start('twin', { key });
  const lost = new Promise<AmpError>((resolve) => first.on('lost', resolve));
  const second = await start('twin', { key });
  expect(await lost).toMatchObject({ code: 'AMP-1209' });
  await second.query('agents');
  expect([first.isUp, second.isUp]).toEqual([false, true]);
  second.close();
});

test('a store that is given keeps the secret, and nothing is written beside it', async () => {
  const store = createMemoryStore();
  const first = await start('stored', { store });
  first.close();
  const second = await start('stored', { store });
  expect(second.did).toBe(first.did);
  second.close();
  const third = await start('stored', { resume: second.resume ?? '' });
  expect(third.did).toBe(first.did);
  third.close();
  expect(readdirSync(join(folder, 'home/agents')).filter((name) => name.includes('stored'))).toEqual([]);
});

test('an agent stays the same when its node returns on another port', async () => {
  const first = await start('mover');
  const { agentUrl } = node;
  first.close();
  while (node.agentUrl === agentUrl) {
    await node.stop();
    node = await startNode();
  }
  const second = await start('mover');
  expect(second.did).toBe(first.did);
  await expect(start('mover')).rejects.toMatchObject({ code: 'AMP-1205' });
  second.close();
});
