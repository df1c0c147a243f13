/** Tokens of a mesh on two real nodes: made at one by command, good at both, and gone from both once revoked. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { commandFlags, type NodeProcess } from '../../../node/local/spawn-node.ts';
import { bin as script, spawnNode } from '../../harness/command.ts';
import { until } from '../../harness/nodes.ts';
import { joinAgent } from '../gateway/agent-socket.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-tokens-'));
const mesh = `tokens-${process.pid}`;
const run = promisify(execFile);
let here: NodeProcess;
let there: NodeProcess;

beforeAll(async () => {
  here = await spawnNode({ name: 'here', data: join(folder, 'here'), mesh });
  there = await spawnNode({
    name: 'there',
    data: join(folder, 'there'),
    mesh,
    bootstrap: here.addresses,
    flags: ['--operators', here.did],
  });
});
afterAll(async () => {
  await Promise.all([here, there].map((node) => node.stop()));
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

/** Runs `ampmesh` as the first node's operator would, in another terminal. */
async function ampmesh(args: readonly string[], environment: NodeJS.ProcessEnv = {}): Promise<string> {
  const env = {
    ...process.env,
    AMPMESH_HOME: join(folder, 'here', 'home'),
    NODE_OPTIONS: '',
    ...environment,
  };
  const { stdout } = await run(process.execPath, [...commandFlags(), script, ...args], { env });
  return stdout.trim();
}

const statusOf = async (node: NodeProcess, token: string): Promise<number> =>
  (await fetch(`${node.httpUrl}/agents`, { headers: { authorization: `Bearer ${token}` } })).status;

test('a revoked token closes its connections on every node', async () => {
  const token = await ampmesh(['token', 'create', '--name', 'visitors', '--may', 'ask', '--until', '1h']);
  await until(async () => (await statusOf(there, token)) === 200);
  const visitors = [await joinAgent(here, 'near', { token }), await joinAgent(there, 'far', { token })];
  const resident = await joinAgent(there, 'resident');
  const headers = { authorization: `Bearer ${token}` };
  const stream = await fetch(`${there.httpUrl}/events?follow`, { headers });
  const ends = [...visitors.map(({ closed }) => closed), stream.text()];
  const revoked = await fetch(`${here.httpUrl}/tokens/visitors`, {
    method: 'DELETE',
    headers: { authorization: `Bearer ${here.token}` },
  });
  expect(revoked.status).toBe(200);
  const [near, far] = await Promise.all(ends);
  expect([near, far]).toEqual([1008, 1008]);
  for (const { received } of visitors) expect(received.at(-1)).toMatchObject({ code: 'AMP-1202' });
  expect([await statusOf(here, token), await statusOf(there, token)]).toEqual([401, 401]);
  expect(resident.socket.readyState).toBe(resident.socket.OPEN);
  resident.close();
});

test('a command that needs another token says which, and where it is', async () => {
  const refused = ampmesh(['approvals'], { AMPMESH_TOKEN: here.agentToken });
  await expect(refused).rejects.toMatchObject({
    code: 5,
    stderr: expect.stringMatching(/AMP-1212.*permission "approve".*here\/token/),
  });
  expect(await ampmesh(['agents', '--json'], { AMPMESH_TOKEN: here.agentToken })).toMatch(/^\[/);
});

test('only the holder of the node’s key acts as its operator', async () => {
  await expect(joinAgent(here, 'operator')).rejects.toThrow('AMP-1212');
  (await joinAgent(here, 'operator', { token: here.token })).close();
});
