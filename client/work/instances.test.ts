import { expect, test } from 'vitest';
import { instanceCapability } from '../../protocol/identity/instance-proof.ts';
import { partial } from '../../test/harness/partial.ts';
import type { Agent } from '../connection/index.ts';
import { isRetiring, listOtherInstances, withdrawCapabilities } from './instances.ts';

const attached = [
  { did: 'ada', identity: 'team', isOnline: true },
  { did: 'bo', identity: 'team', isOnline: true },
  { did: 'cy', identity: 'team', isOnline: false },
  { did: 'di', identity: undefined, isOnline: true },
];

function openAgent(did: string, names: readonly (string | undefined)[]) {
  const withdrawn: string[] = [];
  const agent = partial<Agent>({
    did,
    capabilities: names.map((capability) => ({ capability })),
    directory: { read: (_key: string, load: () => unknown) => load() },
    listAgents: async ([id]: string[]) =>
      attached.filter((agent) => agent.did === id || agent.identity === id),
    withdraw: (name: string) => withdrawn.push(name),
  });
  return { agent, withdrawn };
}

test.each([
  ['ada', ['draft', instanceCapability], ['bo']],
  ['ada', ['draft'], []],
  ['di', [instanceCapability], []],
])('the other online instances of %s with the capabilities %j are %j', async (did, names, others) => {
  expect(await listOtherInstances(openAgent(did, names).agent)).toEqual(others);
});

test('a retiring instance withdraws everything but its proof', () => {
  const { agent, withdrawn } = openAgent('ada', [undefined, instanceCapability, 'draft']);
  withdrawCapabilities(agent);
  expect(withdrawn).toEqual(['main', 'draft']);
});

test.each([
  [[instanceCapability], true],
  [[instanceCapability, 'draft'], false],
  [[], false],
])('an agent with the capabilities %j is retiring: %s', (names, expected) => {
  expect(isRetiring(openAgent('ada', names).agent)).toBe(expected);
});
