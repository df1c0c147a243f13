/** The lower layer between this release and the last one, whichever side is upgraded. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import * as current from '../../client.ts';
import { oldestRelease } from '../../protocol/connections/releases.ts';
import { nodesAsProcesses, untilKnown } from '../harness/nodes.ts';
import { importClient, unpackRelease } from './unpack-release.ts';

type Side = 'now' | 'last';

const mesh = nodesAsProcesses();
const clients = { now: current, last: await importClient(oldestRelease) };
const terms = { bidMs: 20_000, leaseMs: 30_000, endMs: 80_000 };

beforeAll(async () => {
  await mesh.start({ command: unpackRelease(oldestRelease, join(mesh.folder, 'release')) });
  await mesh.start();
});
afterAll(() => mesh.stop());

async function connectionOf(side: Side) {
  const { agentUrl: url, agentToken: token } = mesh.nodes[side === 'last' ? 0 : 1]!;
  return { nodes: [{ url, token }], key: await clients[side].createAgentKey() };
}

async function connect(side: Side, name: string, can?: string): Promise<current.Agent> {
  const capabilities = can === undefined ? [] : [{ text: can }];
  const agent = await clients[side].connectAgent({ ...(await connectionOf(side)), name, capabilities });
  onTestFinished(() => agent.close());
  return agent;
}

describe.each<[Side, Side]>([
  ['now', 'last'],
  ['last', 'now'],
])('a requester of %s and a worker of %s', (asking, working) => {
  const requesting = clients[asking];
  const serving = clients[working];

  test('share a task, a contract, a team with its space, and a handoff', async () => {
    const skills = ['bakes bread'];
    const requester = await connect(asking, 'requester');
    const baker = await connect(working, 'baker', skills[0]);
    const helper = await connect(asking, 'helper');
    requesting.serveWork(helper, { consider: () => true, work: ({ content }) => `${content}, helped` });
    serving.serveWork(baker, {
      async work({ content, space, handOn }) {
        if (content === 'a cake') return handOn(helper.did);
        await space?.post({ type: 'proposal', content: 'The oven is hot' });
        return `${content}, baked${space ? ' in a team' : ''}`;
      },
    });
    await untilKnown(requester, [baker, helper]);
    await untilKnown(baker, [requester, helper]);
    const to = [baker.did];

    expect(await requesting.requestTask(requester, baker.did, 'a loaf')).toMatchObject({
      content: 'a loaf, baked',
    });
    expect(
      await requesting.callForProposals(requester, { ...terms, to, skills, content: 'a bun' }),
    ).toMatchObject({
      winner: baker.did,
      result: { content: 'a bun, baked' },
    });
    expect(await requesting.requestTask(requester, baker.did, 'a cake')).toMatchObject({
      content: 'a cake, helped',
    });

    const posts: unknown[] = [];
    requester.on('message', (message) => message.type === 'proposal' && posts.push(message.content));
    const team = await requesting.formCoalition(requester, { ...terms, to, skills, goal: 'a roll' });
    const { content } = (await team.ended).results.get(skills[0]!)!;
    expect(content).toMatch(/, baked in a team$/);
    await expect.poll(() => posts).toContain('The oven is hot');
  });

  test('share a part whose defined agent uses its space', async () => {
    const skillOf = (client: typeof current) =>
      client.defineSkill({ name: 'mix', description: 'Mixes dough' });
    const handler = skillOf(serving).handle(
      async (text, _, { space }) => {
        await space?.post({ type: 'proposal', content: 'The bowl is full' });
        return space === undefined ? 'no space' : `${text}, mixed`;
      },
      { space: true },
    );
    const start = async (side: Side, definition: current.AgentDefinition) => {
      const { defineAgent, startAgents } = clients[side];
      const [running] = await startAgents([defineAgent(definition)], { connect: () => connectionOf(side) });
      onTestFinished(() => running!.stop(0));
      return running!;
    };
    const mixer = await start(working, { name: 'mixer', skills: [handler] });
    const cook = await start(asking, { name: 'cook' });
    await untilKnown(cook.agent, [mixer.agent]);

    const parts = { dough: skillOf(requesting).with('flour') };
    expect((await cook.formCoalition({ goal: 'Bread', parts })).results).toEqual({ dough: 'flour, mixed' });

    const lower = { ...terms, to: [mixer.agent.did], goal: 'rye', skills: ['Mixes dough'] };
    const team = await requesting.formCoalition(cook.agent, lower);
    expect((await team.ended).results.get('Mixes dough')?.content).toMatch(/, mixed$/);
  });
});
