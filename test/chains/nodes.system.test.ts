/** Loops on real nodes: what the commands show, thin agents, and a keepers' leader of 0.11.0. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type AgentDefinition, defineAgent } from 'ampmesh';
import { expect, onTestFinished, test } from 'vitest';
import { createAgentKey, startAgents } from '../../client.ts';
import { addressOf } from '../calls/start-program.ts';
import { bin } from '../harness/command.ts';
import { type NodesAsProcesses, nodesAsProcesses, until } from '../harness/nodes.ts';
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
    if (seen.thoughts === 30) return;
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

test('`status` and `doctor` name a circle with a thin agent and a queue, and find no fault in it', async () => {
  const mesh = openMesh();
  const { seen, begin } = await startCircle(mesh);
  await begin();
  await until(() => seen.thoughts === 30);

  const { httpUrl, token } = mesh.nodes[0]!;
  const own = { AMPMESH_NODE: httpUrl, AMPMESH_TOKEN: token, AMPMESH_HOME: join(mesh.folder, 'home') };
  for (const command of ['status', 'doctor']) {
    const { stdout, stderr } = await promisify(execFile)(process.execPath, [bin, command], {
      env: { ...process.env, ...own },
    });
    expect((stdout + stderr).replaceAll(/\s+/g, ' ')).toContain('The reactions of clerk, critic, writer');
  }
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
