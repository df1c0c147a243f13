/** The consent to texts at thin agents, and beside release 0.11.0, on real nodes. */
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import type * as Client from '../../client.ts';
import type { RunningAgent } from '../../index.ts';
import { spawnNode } from '../harness/command.ts';
import { unpackRelease } from '../package/unpack-release.ts';
import { useRealNodes } from '../requests/real-nodes.ts';
import { agent, skill } from '../requests/rig.ts';
import { joinThin } from '../thin/join-thin.ts';
import { listHolders, useSdk } from './recorded-spans.ts';

const nodes = useRealNodes();
const { scene } = nodes;
const spans = useSdk();
let user: RunningAgent;

async function startOldRelease(): Promise<void> {
  const folder = join(scene.mesh.folder, 'old');
  const command = unpackRelease('0.11.0', folder);
  const bootstrap = scene.mesh.nodes[0]!.transport.addresses();
  const node = await spawnNode({
    command,
    name: 'old',
    data: `${folder}-data`,
    mesh: scene.mesh.mesh,
    bootstrap,
  });
  scene.atEnd(node.kill);

  const atOldNode = skill('at-old-node').handle((_, self) => self.call(skill('echo'), 'found'));
  await nodes.start(agent('at-old-node', atOldNode), { url: node.agentUrl, token: node.agentToken });

  const old: typeof Client = await import(join(folder, 'client.ts'));
  const [own, echo] = ['old-agent', 'echo'].map((name) =>
    old.defineSkill({ name, description: skill(name).description }),
  );
  const skills = [own!.handle((_, self) => self.call(echo!, 'found'))];
  const [running] = await old.startAgents([old.defineAgent({ name: 'old-agent', skills })], {
    nodes: [nodes.addressOf()],
  });
  scene.atEnd(() => running!.stop(0));
}

beforeAll(async () => {
  await scene.start(1, []);
  await nodes.start(
    agent(
      'echo',
      skill('echo').handle((text) => text),
    ),
  );
  await nodes.start(
    agent(
      'desk',
      skill('front').handle((name, self) => self.call(skill(name), 'asked')),
    ),
  );
  await startOldRelease();

  const called = { skill: { name: 'echo', description: skill('echo').description }, input: 'found' };
  const skills = ['thin', 'thin-unnamed'].map((name) => ({ name, description: skill(name).description }));
  const thin = await joinThin(
    nodes.addressOf(),
    { name: 'thin', skills },
    {
      thin: (_, { call }) => call('call', called),
      'thin-unnamed': () => thin.call('call', called),
    },
  );
  scene.atEnd(() => thin.socket.close());
  user = await nodes.start(agent('user'));
});

test.each([
  ['thin', ['invoke_agent echo echo', 'invoke_agent desk front']],
  ['thin-unnamed', []],
  ['old-agent', []],
  ['at-old-node', []],
])('above and below the skill %s, these spans show its texts: %j', async (name, holders) => {
  expect(await user.call(skill('front'), name, { showTexts: true })).toBe('found');

  // This process has the node that runs the thin agent's handlers, and a real node has no SDK.
  const ofAgents = spans.filter((span) => !span.name.startsWith('invoke_agent thin'));
  expect(listHolders(ofAgents, 'found')).toEqual(holders);
  expect(ofAgents.map((span) => span.name)).toContain('invoke_agent echo echo');
});
