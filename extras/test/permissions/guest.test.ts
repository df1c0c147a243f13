/** A guest, which may only ask, gets its answer and cannot act as a worker. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ask, connectAgent, createAgentKey } from '../../../client.ts';
import { startMesh, type TestMesh } from '../agents/mesh.ts';

let mesh: TestMesh;
beforeAll(async () => {
  mesh = await startMesh({ nodes: 1, agents: ['statistics'] });
});
afterAll(() => mesh.stop());

async function makeToken(name: string): Promise<string> {
  const [node] = mesh.nodes;
  const made = await fetch(`${node!.httpUrl}/tokens`, {
    method: 'POST',
    headers: { authorization: `Bearer ${node!.token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ name, may: ['ask'], expiresAt: Date.now() + 600_000 }),
  });
  return ((await made.json()) as { token: string }).token;
}

test('a guest does not hear what others ask; an agent that might answer does', async () => {
  const { agentUrl: url, httpUrl, agentToken } = mesh.nodes[0]!;
  const join = (name: string, token: string) => connectAgent({ nodes: [{ url, token }], name, threshold: 0 });
  const asker = await join('boss', agentToken);
  async function overhear(name: string, token: string): Promise<readonly boolean[]> {
    const listener = await join(name, token);
    const messages: unknown[] = [];
    listener.on('message', (message) => messages.push(message));
    const id = await asker.broadcast('Is the salary of Ann fair?');
    const thread = await listener.query('thread', id);
    const events = await fetch(`${httpUrl}/events?since=-1`, {
      headers: { authorization: `Bearer ${token}` },
    });
    listener.close();
    return [messages, thread, await events.text()].map((output) => JSON.stringify(output).includes('salary'));
  }
  expect(await overhear('contractor', await makeToken('contractors'))).toEqual([false, false, false]);
  expect(await overhear('colleague', agentToken)).toEqual([true, true, true]);
  asker.close();
});

test('a guest has a job done by a team, and offers nothing itself', async () => {
  const [node] = mesh.nodes;
  const token = await makeToken('guests');
  const errors: string[] = [];
  const guest = await connectAgent({
    nodes: [{ url: node!.agentUrl, token }],
    name: 'guest',
    key: await createAgentKey(),
  });
  guest.on('error', (error) => errors.push(error.code));
  guest.announce({ text: 'Computes the mean of a column' });
  const bytes = new TextEncoder().encode(
    'region,amount\nnorth,10\nsouth,20.5\nwest,31\neast,12.25\nnorth,99\n',
  );
  const file = await guest.blobs.put('sales.csv', 'text/csv', bytes);
  const result = await ask(guest, {
    query: 'compute the mean and median of the amount column',
    files: [file],
    offerWindowMs: 8_000,
    budget: { calls: 100 },
  });
  expect([result.end, JSON.stringify(result.contributions)]).toEqual([
    'complete',
    expect.stringContaining('34.55'),
  ]);
  const found = await guest.query('agents', undefined, { agents: [guest.did] });
  expect(found.items).toMatchObject([{ capabilities: [] }]);
  // Only its announcement was rejected.
  expect(errors).toEqual(['AMP-1212']);
  guest.close();
});
