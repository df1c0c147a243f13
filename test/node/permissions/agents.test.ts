/** What an agent cannot take for itself at a real node: a person's word, and what others keep in their memory. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import { spawnNode } from '../../harness/command.ts';
import { joinAgent } from '../gateway/agent-socket.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-agents-'));
const space = '01890a5d-ac96-774b-bcce-b302099a8057';
const id = '01890a5d-ac96-774b-bcce-b302099a8058';
let node: NodeProcess;

beforeAll(async () => {
  const flags = ['--gates', 'delete-all'];
  node = await spawnNode({ name: 'node', data: folder, mesh: `agents-${process.pid}`, flags });
});
afterAll(async () => {
  await node.stop();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

async function post(path: string, token: string, body: object): Promise<number> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  return (await fetch(`${node.httpUrl}${path}`, { method: 'POST', headers, body: JSON.stringify(body) }))
    .status;
}

test('an agent cannot approve its own action', async () => {
  const cleaner = await joinAgent(node, 'cleaner');
  const store = await joinAgent(node, 'store');
  const held = cleaner.next((message) => message.type === 'receipt');
  cleaner.say({ type: 'question', id, to: store.did, content: 'Go', context: { action: 'delete-all' } });
  await held;
  expect(await post(`/approvals/${id}`, node.agentToken, { verdict: 'approve' })).toBe(403);
  const refused = cleaner.next((message) => message.type === 'error');
  cleaner.say({ type: 'approve', to: cleaner.did, of: id, verdict: 'approve' });
  expect((await refused).code).toBe('AMP-1212');
  expect(store.received.filter((message) => message.id === id)).toEqual([]);
  const released = store.next((message) => message.id === id);
  expect(await post(`/approvals/${id}`, node.token, { verdict: 'approve' })).toBe(200);
  expect(await released).toMatchObject({ content: 'Go' });
  for (const agent of [cleaner, store]) agent.close();
});

test('a member restricted to one block cannot read the others over HTTP', async () => {
  const owner = await joinAgent(node, 'owner');
  const written = owner.next((message) => message.type === 'found');
  owner.say({ type: 'invite', to: owner.did, space, goal: 'Keep accounts' });
  const claim = { id: 'c1', type: 'hypothesis', text: 'Rent is due' };
  owner.say({ type: 'claim', space, claim, request: 'c1' });
  await written;
  const question = { what: 'graph', filter: { space } };
  expect(await post('/memory', node.agentToken, question)).toBe(403);
  expect(await post('/memory', node.token, question)).toBe(200);
  owner.close();
});
