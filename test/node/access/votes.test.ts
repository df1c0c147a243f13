import { beforeEach, expect, test, vi } from 'vitest';
import type { StartAgentsInit } from '../../../client/define/index.ts';
import { createAgentKey, defineAgent, defineSkill, startAgents } from '../../../client.ts';
import {
  describeProof,
  digestIssuer,
  signGrant,
  signInstance,
} from '../../../protocol/identity/instance-proof.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { testMesh } from '../../../testing/index.ts';
import { runVirtually } from '../../../testing/virtual-world.ts';
import { pass, startOn } from './server-world.ts';

const voters = ['releases', 'databases', 'resources', 'network'];
const vote = {
  question: 'Which remedy?',
  options: ['roll-back', 'none'],
  voters,
  rule: 'byzantine',
} as const;
const honest = voters.map((name) => defineAgent({ name, onBallot: () => 'none' }));
const namesakes = voters.map((name) => defineAgent({ name, onBallot: () => 'roll-back' }));

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

test.for([
  { replicas: [0], machineCount: 1, toleratedFaults: 0 },
  { replicas: [0, 1, 2], machineCount: 3, toleratedFaults: 0 },
  { replicas: [0, 0, 0, 1, 2, 3], machineCount: 4, toleratedFaults: 1 },
])(
  'a vote among replicas on the machines $replicas tolerates $toleratedFaults',
  ({ replicas, ...expected }) =>
    testMesh({ nodes: 4 }, async ({ user, deploy, start }) => {
      await start(...voters.map((name) => defineAgent({ name: `${name}-witness` })));
      await Promise.all(honest.map((agent) => deploy(agent, { replicas })));

      const result = await user.decide(vote);
      expect(result).toMatchObject({ outcome: 'none', ...expected });
      expect(result.warning === undefined).toBe(expected.toleratedFaults > 0);

      const strict = await user.decide({ ...vote, machinesMin: 4 });
      expect([strict.outcome, strict.reason]).toEqual(
        expected.machineCount < 4 ? ['undecided', 'too-few-machines'] : ['none', undefined],
      );
    }),
);

type DeployOn = (place: number, agents?: typeof honest) => ReturnType<typeof startAgents>;

/** The office (0) and two more machines are trusted, and machine 3 is Bob's. */
function inTeam(play: (deploy: DeployOn) => Promise<void>) {
  let certify: NonNullable<StartAgentsInit['certify']>;

  async function deployOn(place: number, agents = honest) {
    const connect = async () => ({ key: await createAgentKey(), nodes: [addressOfPlace(place)] });
    return startAgents(agents, { certify, connect, beforeStart: () => pass(3_000) });
  }

  return runVirtually({ nodes: 4, seed: 1, timeLimitMs: 1e6 }, async ({ world }) => {
    for (const { index } of world.places) {
      world.boot(index).tokens.assignMachine(world.places[3]!.node, 'bob');
    }
    const owner = await createAgentKey();
    const grant = await signGrant(owner, {
      mesh: world.mesh,
      environment: '',
      deployment: 'on-call',
      serial: 1,
      issuers: [digestIssuer(owner.did)],
    });
    certify = async (name, did) => [describeProof(await signInstance(owner, grant, name, did))];
    await play(deployOn);
  });
}

test.for([
  ['a personal', 3],
  ['a trusted', 1],
] as const)('a namesake on %s machine neither votes nor blocks', ([, place]) =>
  inTeam(async (deploy) => {
    await startOn(place, namesakes[3]!);
    await deploy(0);

    const { ballots } = await (await startOn(0, { name: 'chair' })).decide(vote);
    expect(ballots).toEqual(Object.fromEntries(voters.map((name) => [name, ['none']])));
  }),
);

test('after a deployment is removed, its voters are missing while their names are reserved', () =>
  inTeam(async (deploy) => {
    await Promise.all((await deploy(0)).map((replica) => replica.stop()));
    await Promise.all(namesakes.map((agent) => startOn(3, agent)));
    await pass(3_000);

    await expect((await startOn(0, { name: 'chair' })).decide(vote)).rejects.toMatchObject({
      code: 'AMP-1857',
    });
  }));

test('replicas that refuse to vote are replaced by those of other machines', () =>
  inTeam(async (deploy) => {
    await Promise.all([
      deploy(0),
      deploy(1),
      deploy(
        2,
        voters.map((name) => defineAgent({ name })),
      ),
    ]);

    expect(await (await startOn(0, { name: 'chair' })).decide(vote)).toMatchObject({
      outcome: 'none',
      missing: [],
    });
  }));

test.for([undefined, 'ines'])('the test mesh answers as one of a skill’s approvers (key: %s)', (key) =>
  testMesh(async ({ user, start, answer }) => {
    const pay = defineSkill({
      name: 'pay',
      description: 'Pays',
      approvers: ['finance'],
      ...(key && { state: { name: 'paid' } }),
    });
    const handler = pay.handle(async (text, self) => String((await self.approval(text)).isApproved));
    await start(defineAgent({ name: 'payer', skills: [handler] }));

    expect(await Promise.all([user.call(pay, 'Pay?', key ? { key } : {}), answer('approve')])).toEqual([
      'true',
      'Pay?',
    ]);
  }),
);

test('an approval from a node that has not checked the approvers is a denial', () =>
  runVirtually({ nodes: 1, seed: 1, timeLimitMs: 1e6 }, async ({ world }) => {
    const peer = world.boot(0);
    const pay = defineSkill({ name: 'pay', description: 'Pays', approvers: ['finance'] });
    await startOn(0, {
      name: 'payer',
      skills: [pay.handle(async (text, self) => String((await self.approval(text)).isApproved))],
    });
    const paying = (await startOn(0, { name: 'user' })).call(pay, 'Pay?');
    await pass(3_000);

    // Release 0.8.0 sends this for any operator.
    const { id, from } = peer.approvals.list()[0]!;
    peer.agents.receive(
      peer.approvals.findOperator(),
      JSON.stringify({ type: 'approve', to: from, of: id, verdict: 'approve' }),
    );
    expect(await paying).toBe('false');
  }));
