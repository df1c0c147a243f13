import { type AgentDefinition, defineAgent } from 'ampmesh';
import { expect, onTestFinished, test } from 'vitest';
import { createAgentKey, startAgents } from '../../../client.ts';
import { type NodesAsProcesses, nodesAsProcesses, until } from '../../harness/nodes.ts';
import { addressOf } from '../calls/start-program.ts';
import { joinThin } from '../thin/join-thin.ts';
import type { HandlerContext } from '../thin/thin-client.ts';
import { defineMember, type Member, wake } from './circles.ts';

const writer: Member = { name: 'writer', kind: 'task' };

function openMesh(): NodesAsProcesses {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  return mesh;
}

async function start(node: NodesAsProcesses['nodes'][number], definitions: readonly AgentDefinition[]) {
  const agents = await startAgents(definitions, {
    connect: async () => ({ nodes: [addressOf(node)], key: await createAgentKey() }),
    llm: () => 'draft',
    onWarning: () => undefined,
  });
  onTestFinished(() => agents.forEach(({ agent }) => void agent.close()));
  return agents;
}

/** The writer takes a task, and publishes a draft. A thin critic thinks about it, and publishes a review, which becomes a task. */
async function startCircle(mesh: NodesAsProcesses, budget?: AgentDefinition['budget']) {
  const node = await mesh.start();
  const seen = { thoughts: 0, refusals: [] as unknown[] };

  async function onTopic(_: unknown, { call }: HandlerContext): Promise<void> {
    try {
      await call('think');
    } catch (error) {
      seen.refusals.push(error);
      return;
    }
    seen.thoughts++;
    await call('endThought', {});
    await call('publish', { topic: 'clerk', message: 'Too long' });
  }
  const critic = await joinThin(addressOf(node), { name: 'critic', topics: ['critic'], budget }, { onTopic });
  onTestFinished(() => critic.socket.terminate());

  const [user] = await start(node, [
    defineAgent({ name: 'user' }),
    defineMember(writer, (self) => wake(self, { name: 'critic', kind: 'topic' })),
    defineMember({ name: 'clerk', kind: 'topic' }, (self) => wake(self, writer)),
  ]);
  return { seen, begin: () => wake(user!, writer) };
}

test('a circle with a thin agent and a queue ends after 100 thoughts', async () => {
  const { seen, begin } = await startCircle(openMesh());
  await begin();
  await until(() => seen.refusals.length > 0 || seen.thoughts > 100);
  expect(seen).toMatchObject({ thoughts: 100, refusals: [{ code: 'AMP-2102' }] });
});

test("a thin agent's budget ends one chain, and the next one is served", async () => {
  const { seen, begin } = await startCircle(openMesh(), { calls: 4, per: 'chain' });
  for (const round of [1, 2]) {
    await begin();
    await until(() => seen.refusals.length === round || seen.thoughts === 30);
    expect(seen.thoughts).toBe(4 * round);
  }
  expect(seen.refusals).toMatchObject([{ code: 'AMP-2102' }, { code: 'AMP-2102' }]);
});
