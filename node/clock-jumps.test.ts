import { afterAll, afterEach, expect, it } from 'vitest';
import { connectAgent, createAgentKey } from '../client.ts';
import { nodesInProcess } from '../test/harness/nodes.ts';
import { untilReal as until } from '../test/protocol/ports/world.ts';
import type { RunningNode } from './start-node.ts';

const hourMs = 3_600_000;
const mesh = nodesInProcess({ messagesPerSecondMax: 200 });
const cleanups: (() => unknown)[] = [];

afterEach(async () => {
  for (const clean of cleanups.splice(0).reverse()) await clean();
});
afterAll(() => mesh.stop());

/** Starts a node whose wall clock is off by `wrongMs()`. */
async function start(
  name: string,
  bootstrap: readonly string[],
  wrongMs: () => number,
): Promise<RunningNode> {
  const time = { wallMs: () => Date.now() + wrongMs(), steadyMs: () => performance.now() };
  const node = await mesh.start({ name, bootstrap, time });
  cleanups.push(() => node.stop());
  return node;
}

async function attach(node: RunningNode, name: string) {
  const nodes = [{ url: node.agentUrl, token: node.token }];
  const agent = await connectAgent({ nodes, name, key: await createAgentKey(), reconnectMs: 30_000 });
  cleanups.push(() => agent.close());
  const heard: unknown[] = [];
  agent.on('message', (message) => void (message.type === 'question' && heard.push(message.content)));
  return { agent, heard };
}

it.each([
  ['slept, or was behind', -5 * hourMs],
  ['was ahead', 5 * hourMs],
])('messages flow both ways within seconds after a machine that %s is set right', async (_what, wrongMs) => {
  let isWrong = true;
  const right = await start('right', [], () => 0);
  const other = await start('other', right.transport.addresses(), () => (isWrong ? wrongMs : 0));
  const one = await attach(right, 'one');
  const two = await attach(other, 'two');
  await until(
    'they are connected',
    () => right.transport.peers().length > 0 && other.transport.peers().length > 0,
  );
  isWrong = false;
  const say = (from: typeof one, to: typeof one, content: string) =>
    from.agent.send({ type: 'question', to: to.agent.did, content });
  await until('the node took the time', () => Math.abs(other.peer.nowMs() - Date.now()) < 5_000);
  await until('its agent is back', () => two.agent.isUp);
  await Promise.all([say(one, two, 'to'), say(two, one, 'fro')]);
  await until('both were heard', () => one.heard.length + two.heard.length === 2);
  expect([two.heard, one.heard]).toEqual([['to'], ['fro']]);
});
