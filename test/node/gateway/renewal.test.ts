/** An agent with its own key stays attached for longer than an attachment holds. The sockets are real, and time is virtual. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type Agent, connectAgent } from '../../../client.ts';
import { nodesInProcess } from '../../harness/nodes.ts';

/** A day, for this test. */
const attachmentLifetimeMs = 1_200;

const mesh = nodesInProcess({ attachmentLifetimeMs });
let agent: Agent;
let other: Agent;
beforeAll(async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] });
  const node = await mesh.start();
  agent = await mesh.attach(node, 'own key');
  other = await connectAgent({ nodes: [{ url: node.agentUrl, token: node.token }], name: 'hosted' });
});
afterAll(async () => {
  vi.useRealTimers();
  other.close();
  await mesh.stop();
});

async function expiresAt(): Promise<number> {
  const { items } = await other.query('agents');
  return (
    (items as { did: string; expiresAt: number }[]).find((item) => item.did === agent.did)?.expiresAt ?? 0
  );
}

test('its attachment is signed again before it ends, on the same connection, and what it says then holds', async () => {
  let downCount = 0;
  agent.on('down', () => {
    downCount += 1;
  });
  const first = await expiresAt();
  expect(first).toBeGreaterThan(0);
  const heard = Promise.withResolvers<string>();
  other.on('message', (message) => heard.resolve(message.from));
  // Two lives later.
  for (let last = first; last < first + 2 * attachmentLifetimeMs; last = await expiresAt()) {
    await vi.advanceTimersByTimeAsync(0.5 * attachmentLifetimeMs);
    while ((await expiresAt()) <= last) await nextTurn();
  }
  await agent.send({ type: 'question', to: other.did, content: 'Am I still here?' });
  expect(await heard.promise).toBe(agent.did);
  expect(downCount).toBe(0);
});
