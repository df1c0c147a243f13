/** Real nodes in DHT mode, where a node knows neither all agents nor their capabilities. */
import { afterAll, expect, test } from 'vitest';
import { type Agent, connectAgent, getDone, serveWork } from '../../client.ts';
import type { RunningNode } from '../../node/start-node.ts';
import { atMostOnceVersion } from '../../protocol/own-marks.ts';
import { nodesInProcess, until } from '../harness/nodes.ts';

/** One more agent than a node announces to a new neighbour. */
const agentCount = 65;

const mesh = nodesInProcess({ index: 'dht' });
const agents: Agent[] = [];

afterAll(async () => {
  for (const agent of agents) agent.close();
  await mesh.stop();
});

async function host(node: RunningNode, name: string): Promise<Agent> {
  const agent = await connectAgent({ nodes: [{ url: node.agentUrl, token: node.token }], name });
  agents.push(agent);
  return agent;
}

test('five real nodes: a message reaches an agent that its sender’s node has never heard of', async () => {
  await mesh.startSome(4);
  const far = mesh.nodes[3]!;
  for (let at = 0; at < agentCount; at += 1) await host(far, `agent-${at}`);
  const stranger = agents.at(-1)!;
  const heard: unknown[] = [];
  stranger.on('message', (message) => {
    if (message.type === 'question') heard.push(message.content);
  });

  const near = await mesh.start();
  await until(() => near.peer.capabilities.nodeCount() === 5);
  await until(() => near.peer.nodeOf(agents[0]!.did) !== undefined);
  expect(near.peer.nodeOf(stranger.did)).toBeUndefined();

  const sender = await host(near, 'sender');
  await sender.send({ type: 'question', to: stranger.did, content: 'Are you there?' });
  await until(() => heard.length > 0);
  expect(heard).toEqual(['Are you there?']);
  expect(near.peer.nodeOf(stranger.did)).toBe(far.peer.self);
});

test('a question skips a program with side effects that only the DHT knows', async () => {
  const near = await mesh.start();
  const far = await mesh.start();
  const capability = 'Pays invoices of suppliers';
  for (const [name, text] of [
    [atMostOnceVersion, capability],
    ['read-only', 'Lists invoices of suppliers'],
  ] as const) {
    const worker = await host(far, name);
    serveWork(worker, { work: () => name });
    await worker.announce({ text, version: { name, trafficShare: 1 } });
  }
  const asker = await host(near, 'asker');
  await until(async () => (await asker.discover(capability))[0]?.hits.length === 2);

  expect((await getDone(asker, { capability, isQuestion: true }, 'Is 17 paid?')).content).toBe('read-only');
  expect((await getDone(asker, { capability }, 'Pay 17.')).content).toBe(atMostOnceVersion);
});
