import { expect, onTestFinished, test } from 'vitest';
import * as current from '../../../client.ts';
import { attachPartRule, type RequestRow } from '../../../protocol/privacy/index.ts';
import { type NodesInProcess, nodesInProcess, until, untilKnown } from '../../harness/nodes.ts';
import { importClient } from '../../package/unpack-release.ts';

const clients = { current, '0.13.0': await importClient('0.13.0') };
const options = ['yes', 'no'];

async function startMesh(gates: readonly (readonly string[])[]) {
  const mesh = nodesInProcess();
  onTestFinished(mesh.stop);
  for (const own of gates) await mesh.start({ gates: own });
  return mesh;
}

async function startAgent(
  client: typeof current,
  mesh: NodesInProcess,
  at: number,
  name: string,
  daily?: number,
) {
  const { agentUrl: url, agentToken } = mesh.nodes[at]!;
  const token = daily === undefined ? agentToken : attachPartRule(agentToken, { daily });
  const asked: string[] = [];
  const [running] = await client.startAgents(
    [client.defineAgent({ name, onBallot: ({ question }) => (asked.push(question) ? 'yes' : 'no') })],
    {
      connect: async () => ({ key: await client.createAgentKey(), nodes: [{ url, token }] }),
      onWarning: () => undefined,
      onError: () => undefined,
    },
  );
  onTestFinished(() => running!.stop(0));
  return { self: running!, asked };
}

test.for([
  ['invite', 0, 'current'],
  ['invite', 0, '0.13.0'],
  ['accept', 1, 'current'],
  ['accept', 1, '0.13.0'],
  ['ballot', 0, '0.13.0'],
] as const)('the gate %s of node %i holds 20 of 20 votes of a %s client', async ([gate, at, release]) => {
  const mesh = await startMesh([0, 1].map((place) => (place === at ? [gate] : [])));
  const { self: chair } = await startAgent(clients[release], mesh, 0, 'chair');
  const { self: voter } = await startAgent(clients[release], mesh, 1, 'voter');
  await untilKnown(chair.agent, [voter.agent]);
  const { approvals } = mesh.nodes[at]!.peer;

  async function vote(verdict: 'approve' | 'deny', timeoutMs: number) {
    let end: string | undefined;
    const voting = chair.decide({ question: 'Ship?', options, voters: ['voter'], timeoutMs }).then(
      ({ outcome }) => (end = outcome),
      ({ code }) => (end = code),
    );
    const listPending = () => approvals.list().filter(({ answer }) => answer === undefined);
    await until(() => end !== undefined || listPending().length > 0);

    expect([end, listPending().length]).toEqual([undefined, 1]);
    approvals.answer(listPending()[0]!.id, { verdict });
    return voting;
  }

  for (let count = 0; count < 19; count++) expect(await vote('approve', 60_000)).toBe('yes');
  expect(await vote('deny', 3_000)).toBe(gate === 'ballot' ? 'AMP-1860' : 'AMP-1857');
  expect(approvals.list()).toHaveLength(20);
});

test.for([
  ['current', 0],
  ['current', 1],
  ['0.13.0', 1],
] as const)(
  '`--daily 6` allows six votes of a %s client, with the voter on node %i',
  async ([release, at]) => {
    const mesh = await startMesh([[], []]);
    const { self: chair } = await startAgent(clients[release], mesh, 0, 'chair');
    const { self: voter, asked } = await startAgent(clients[release], mesh, at, 'voter', 6);
    await untilKnown(chair.agent, [voter.agent]);
    const vote = (timeoutMs: number) =>
      chair.decide({ question: 'Ship?', options, voters: ['voter'], timeoutMs });

    for (let count = 0; count < 6; count++) expect((await vote(60_000)).outcome).toBe('yes');
    expect((await vote(1_000)).outcome).toBe('undecided');
    expect(asked).toHaveLength(6);

    const { httpUrl, token } = mesh.nodes[at]!;
    const log = await fetch(`${httpUrl}/access/log`, { headers: { authorization: `Bearer ${token}` } });
    const rows = (await log.json()) as RequestRow[];
    const logged = rows.filter(({ name, action }) => name === 'voter' && action === 'vote');
    const sum = (field: 'count' | 'refusedCount') => logged.reduce((total, row) => total + row[field], 0);
    expect([sum('count'), sum('refusedCount')]).toEqual([7, 1]);
  },
);

test('a lower-level client pays for each vote in its space, and not for the votes of a job', async () => {
  const mesh = await startMesh([[]]);
  const chair = await mesh.attach(0, 'chair');
  const { self: voter, asked } = await startAgent(current, mesh, 0, 'voter', 2);
  const { space } = await current.connectSpace(chair, [voter.did], { goal: 'Decide' });
  const vote = (question: string, deadlineMs: number, kind = 'general') =>
    current.decide(chair, space.id, {
      question,
      options,
      rule: 'majority',
      voters: [voter.did],
      deadlineMs,
      topic: { kind },
    });

  await vote('first', 60_000);
  await vote('of a job', 60_000, 'job');
  await vote('second', 60_000);
  await vote('third', 1_000);
  expect(asked).toEqual(['first', 'of a job', 'second']);
});
