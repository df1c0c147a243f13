/** One node more than a space reaches without gossip, each in a process of its own. */
import { afterAll, expect, test } from 'vitest';
import { defineAgent, defineSkill, type RunningAgent, startAgents } from '../../../client.ts';
import { nodesAsProcesses, untilKnown } from '../../harness/nodes.ts';
import { range } from './large-mesh.ts';

const nodeCount = 35;
/** The nodes share a few cores. */
const timeoutMs = 120_000;
const mesh = nodesAsProcesses();
const agents: RunningAgent[] = [];

afterAll(async () => {
  for (const { agent } of agents) agent.close();
  await mesh.stop();
});

test('on 35 real nodes, a unanimous vote passes and a coalition reaches its expert', async () => {
  const label = defineSkill({ name: 'label', description: 'Labels a photo', readOnly: true });
  const bidders = new Set<number>();
  const defineWorker = (at: number) =>
    defineAgent({
      name: `w${at}`,
      skills: [label.handle(() => 'cat')],
      onBallot: () => 'yes',
      onBid() {
        bidders.add(at);
        return at === nodeCount - 1 ? 0.95 : 0.3;
      },
    });

  for (let at = 0; at < nodeCount; at++) {
    const { agentUrl: url, agentToken: token } = await mesh.start({
      bootstrap: mesh.nodes[0]?.addresses ?? [],
    });
    const own = at === 0 ? [defineAgent({ name: 'user' }), defineWorker(at)] : [defineWorker(at)];
    agents.push(...(await startAgents(own, { nodes: [{ url, token }] })));
  }
  const [user, ...workers] = agents as [RunningAgent, ...RunningAgent[]];
  await untilKnown(
    user.agent,
    workers.map(({ agent }) => agent),
  );
  await expect.poll(async () => (await user.find('label')).length, { timeout: timeoutMs }).toBe(nodeCount);

  const startedAt = performance.now();
  const voters = range(nodeCount, (at) => `w${at}`);
  const vote = await user.decide({
    question: 'Go?',
    options: ['yes', 'no'],
    voters,
    rule: 'unanimity',
    timeoutMs,
  });
  const voteMs = performance.now() - startedAt;
  const team = await user.formCoalition({ goal: 'Label it', parts: { a: label.with('photo') }, timeoutMs });

  console.log({ voteMs, machineCount: vote.machineCount, bidCount: bidders.size, winner: team.workers.a });
  expect(vote).toMatchObject({ outcome: 'yes', missing: [], machineCount: nodeCount });
  expect(team.workers.a).toBe(`w${nodeCount - 1}`);
  expect(mesh.nodes.filter(({ isAlive }) => !isAlive)).toEqual([]);
});
