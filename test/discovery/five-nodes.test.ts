/** Discovery on five real nodes, one of which is killed. `gossip-index.test.ts` checks the lease in virtual time. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Agent, connectAgent, createAgentKey } from '../../client.ts';
import type { NodeProcess } from '../../node/local/spawn-node.ts';
import { spawnNode } from '../harness/command.ts';
import { nodesInProcess, until } from '../harness/nodes.ts';
import { discover } from './discover.ts';

const mesh = nodesInProcess();
/** One agent that only looks, on each of the five. */
const seekers: Agent[] = [];
let child: NodeProcess;
let inChild: Agent;

beforeAll(async () => {
  await mesh.startSome(4);
  child = await spawnNode({
    name: 'child',
    data: join(mesh.folder, 'child'),
    mesh: mesh.mesh,
    bootstrap: mesh.nodes.flatMap((node) => [...node.transport.addresses()]),
  });
  for (const node of mesh.nodes) seekers.push(await mesh.attach(node, 'seeker'));
  const access = { url: child.agentUrl, token: child.token };
  inChild = await connectAgent({
    nodes: [access],
    name: 'glazier',
    key: await createAgentKey(),
    capabilities: [{ text: 'repair broken window glass' }],
  });
  await until(() => mesh.nodes.every((node) => node.peer.peers().length === 4));
});

afterAll(async () => {
  inChild?.close();
  await child?.kill();
  await mesh.stop();
});

async function isFoundBy(seeker: Agent, text: string, agent: string): Promise<boolean> {
  const { hits } = await discover(seeker, text, { similarityMin: 0.3 });
  return hits.some((hit) => hit.agent === agent);
}

/** Waits until every seeker finds the agent, or until none does. */
async function untilAll(state: 'found' | 'gone', text: string, { did }: Agent): Promise<void> {
  const holds = async (seeker: Agent) => ((await isFoundBy(seeker, text, did)) ? 'found' : 'gone');
  await Promise.all(seekers.map((seeker) => expect.poll(() => holds(seeker)).toBe(state)));
}

test('an agent announced on one node is found from every other, until it disconnects', async () => {
  const agent = await mesh.attach(mesh.nodes[1]!, 'tuner', [{ text: 'tune pianos and other instruments' }]);
  await untilAll('found', 'my piano is out of tune', agent);
  agent.close();
  await untilAll('gone', 'my piano is out of tune', agent);
});

test('a withdrawn capability disappears from all answers', async () => {
  const agent = await mesh.attach(mesh.nodes[2]!, 'baker', [
    { text: 'bake sourdough bread', capability: 'bread' },
  ]);
  await untilAll('found', 'bake a loaf of bread', agent);
  agent.withdraw('bread');
  await untilAll('gone', 'bake a loaf of bread', agent);
});

test('after kill -9 of its node an agent disappears from all answers', async () => {
  await untilAll('found', 'a window pane is broken', inChild);
  await child.kill();
  await untilAll('gone', 'a window pane is broken', inChild);
});
