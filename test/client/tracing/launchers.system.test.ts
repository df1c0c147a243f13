import { beforeAll, expect, test } from 'vitest';
import type { RunningAgent } from '../../../index.ts';
import { useRealNodes } from '../requests/real-nodes.ts';
import { agent, skill } from '../requests/rig.ts';
import { joinThin } from '../thin/join-thin.ts';
import { listHolders, useSdk } from './recorded-spans.ts';

const nodes = useRealNodes();
const { scene } = nodes;
const spans = useSdk();
let user: RunningAgent;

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
])('above and below the skill %s, these spans show its texts: %j', async (name, holders) => {
  expect(await user.call(skill('front'), name, { showTexts: true })).toBe('found');

  // This process has the node that runs the thin agent's handlers, and a real node has no SDK.
  const ofAgents = spans.filter((span) => !span.name.startsWith('invoke_agent thin'));
  expect(listHolders(ofAgents, 'found')).toEqual(holders);
  expect(ofAgents.map((span) => span.name)).toContain('invoke_agent echo echo');
});
