/** No decision is made by voters who were dropped or never asked, and no work goes to a bidder who lacks the skill. */
import { describe, expect, test } from 'vitest';
import {
  type Agent,
  callForProposals,
  connectAgent,
  connectSpace,
  createAgentKey,
  type DecideInit,
  decide,
  formCoalition,
  onBallot,
  serveWork,
} from '../../../client.ts';
import { verifyCertificateFile } from '../../../server/verify-certificate.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { inFlowWorld, pass } from '../../harness/flow-mesh.ts';

async function join(name: string, node: number, can?: string): Promise<Agent> {
  const capabilities = can === undefined ? [] : [{ text: can }];
  return connectAgent({ nodes: [addressOfPlace(node)], name, key: await createAgentKey(), capabilities });
}

/** An agent's node, its choice, and how long it thinks. An agent without a choice has no ballot handler. */
type Voter = readonly [node: number, choice?: string, thinkMs?: number];

/** The first voter asks. */
function vote(voters: readonly Voter[], rule: DecideInit['rule'], { isAskerIn = true } = {}) {
  const nodeCount = 1 + Math.max(...voters.map(([node]) => node));
  return inFlowWorld(
    async ({ world }) => {
      const agents = await Promise.all(voters.map(([node], at) => join(`voter-${at}`, node)));
      for (const [at, [, choice, thinkMs = 0]] of voters.entries()) {
        if (choice !== undefined) onBallot(agents[at]!, () => pass(thinkMs).then(() => choice));
      }
      await pass(3_000);
      const others = agents.slice(1).map(({ did }) => did);
      const { space } = await connectSpace(agents[0]!, others, { goal: 'Release 2.0' });
      const asked = { question: 'Release on Friday?', options: ['yes', 'no'], rule, deadlineMs: 30_000 };
      const decided = await decide(agents[0]!, space.id, { ...asked, ...(!isAskerIn && { voters: others }) });
      expect(verifyCertificateFile(JSON.stringify(decided.certificate), world.agentKeys).ok).toBe(true);
      return decided;
    },
    { nodeCount },
  );
}

const against = (nodes: readonly number[]) => nodes.map((node, at): Voter => [node, at === 0 ? 'yes' : 'no']);

describe.each(['majority', 'byzantine'] as const)('a vote by the rule %s', (rule) => {
  test.each([
    ['one node', [0, 0, 0, 0]],
    ['two nodes', [0, 0, 0, 1]],
    ['four nodes', [0, 1, 2, 3]],
  ])('counts three voters against one on %s', async (_, nodes) => {
    expect((await vote(against(nodes), rule)).outcome).toBe('no');
  });

  test('counts the voters that `onBallot` alone serves, with a requester that does not vote', async () => {
    const voters = [1, 1, 2, 3, 4].map((node, at): Voter => [node, at < 3 ? 'no' : 'yes']);
    expect((await vote([[0, 'yes'], ...voters], rule, { isAskerIn: false })).outcome).toBe('no');
  });

  test('is refused if half of the voters never answer the invitation', async () => {
    await expect(vote([[0, 'yes'], [0], [1], [1]], rule)).rejects.toMatchObject({ code: 'AMP-1857' });
  });

  test('waits for slow voters who can change the outcome', async () => {
    const quick = ['yes', 'yes', 'yes', 'no', 'no'].map((choice, node): Voter => [node, choice]);
    expect((await vote([...quick, [5, 'no', 5_000], [6, 'no', 5_000]], rule)).outcome).toBe('no');
  });
});

test('a majority of those who joined decides only if it is a majority of those who were invited', async () => {
  const split = await vote([[0, 'yes'], [0, 'yes'], [1, 'no'], [1], [1]], 'majority');
  expect([split.outcome, split.reason, split.absent?.length]).toEqual(['undecided', 'too-few-joined', 2]);
  expect((await vote([[0, 'yes'], [0, 'yes'], [1, 'yes'], [1], [1]], 'majority')).outcome).toBe('yes');
});

describe('a bid that names no skills', () => {
  const skills = ['analyse server logs', 'inspect database queries', 'review recent deployments'];

  async function startBidders(notifierNode: number) {
    const notifier = await join('notifier', notifierNode, 'Sends a notification to the team');
    notifier.on('message', (message) => {
      const { from: to } = message;
      if (message.type === 'cfp') {
        void notifier.send({
          type: 'bid',
          to,
          task: message.task,
          confidence: 0.9,
          cost: 0.02,
          timeMs: 4000,
        });
      }
      if (message.type === 'award') {
        void notifier.send({
          type: 'result',
          to,
          task: message.task,
          fencing: message.fencing,
          content: 'sent',
        });
      }
    });
    const specialists = await Promise.all(skills.map((skill, at) => join(`specialist-${at}`, at % 2, skill)));
    for (const specialist of specialists) serveWork(specialist, { work: () => specialist.name });
    await pass(3_000);
    return [notifier, ...specialists].map(({ did }) => did);
  }

  test.each([0, 1])('does not take the specialists’ work from node %i', (node) =>
    inFlowWorld(
      async ({ owner }) => {
        const to = await startBidders(node);
        const { results } = await (await formCoalition(owner, { goal: 'Find the cause', skills, to })).ended;
        expect(skills.map((skill) => results.get(skill)?.content)).toEqual(
          [0, 1, 2].map((at) => `specialist-${at}`),
        );
        const times = { bidMs: 1_000, leaseMs: 5_000, endMs: 60_000 };
        const call = (skill: string) =>
          callForProposals(owner, { to, content: 'Now', skills: [skill], ...times });
        expect(await call(skills[0]!)).toMatchObject({ result: { content: 'specialist-0' } });
        expect(await call('notify the team')).toMatchObject({ result: { content: 'sent' } });
      },
      { nodeCount: 2 },
    ),
  );
});
