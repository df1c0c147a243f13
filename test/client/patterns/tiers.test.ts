/** The three tiers, debate, the person's queue and the node's gates, from client and command line, on three real nodes. */
import { spawn } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { followSpace } from '../../../client/space/index.ts';
import {
  type Agent,
  connectSpace,
  type DebateTurn,
  decideTier,
  onBallot,
  onDebate,
} from '../../../client.ts';
import type { Did } from '../../../protocol/brand.ts';
import { bin } from '../../harness/command.ts';
import { type NodesInProcess, nodesInProcess, until } from '../../harness/nodes.ts';

const options = ['yes', 'no'];
/** What each voter thinks at first, and whether another's word moves it. */
const minds = [
  { name: 'ann', opinion: 'yes', yields: false },
  { name: 'bob', opinion: 'yes', yields: false },
  { name: 'cid', opinion: 'no', yields: true },
  { name: 'dan', opinion: 'no', yields: true },
];
let world: NodesInProcess;
let agents: Agent[];

beforeAll(async () => {
  world = nodesInProcess({ gates: ['dissolve', 'deploy'] });
  await world.startSome(3);
  agents = await Promise.all(
    minds.map(({ name }, at) =>
      world.attach(world.nodes[at % 3]!, name, [{ text: 'Releases software to production' }]),
    ),
  );
  for (const [at, agent] of agents.entries()) vote(agent, minds[at]!);
});
afterAll(() => world?.stop());

function vote(agent: Agent, { opinion, yields }: (typeof minds)[number]): void {
  agent.on('message', (message) => {
    if (message.type !== 'invite' || message.space === undefined) return;
    followSpace(agent, message.space);
    void agent.send({ type: 'accept', to: message.from, space: message.space, invitation: message.id });
  });
  onBallot(agent, () => opinion);
  onDebate(agent, ({ phase, question }: DebateTurn) => {
    const isMoved = yields && phase === 'revise' && question.includes('Friday');
    return { option: isMoved ? 'yes' : opinion, text: `${phase}: I say ${opinion}` };
  });
}

const did = (at: number) => agents[at]!.did;

async function answerPerson(at: number, option: string): Promise<{ id: string; opinions: unknown }> {
  const findWaiting = () =>
    world.nodes
      .flatMap((node) => node.peer.approvals.list().map((approval) => ({ node, approval })))
      .find(({ approval }) => approval.answer === undefined && approval.options.length > 0);
  await until(() => findWaiting() !== undefined);
  const { node, approval } = findWaiting()!;
  expect(node).toBe(world.nodes[at]);
  node.peer.approvals.answer(approval.id, { verdict: 'approve', option });
  return { id: approval.id, opinions: approval.opinions };
}

async function openVotingSpace(voters: readonly Did[], goal: string): Promise<string> {
  const capacity = await connectSpace(agents[0]!, voters, { goal });
  expect(capacity.accepted.length).toBe(voters.length);
  return capacity.space.id;
}

describe('a decision', () => {
  test('operational: one majority ballot', async () => {
    const voters = [did(0), did(1), did(2)];
    const space = await openVotingSpace(voters.slice(1), 'small things');
    const init = { tier: 'operational', question: 'Restart the cache?', options, voters } as const;
    const result = await decideTier(agents[0]!, space, { ...init, ballotMs: 5_000 });
    expect(result).toMatchObject({ outcome: 'yes', by: 'ballot' });
    expect(result.steps.map((step) => step.kind)).toEqual(['ballot']);
  });

  test('tactical: without two thirds a debate, in which some are convinced', async () => {
    const voters = agents.map((agent) => agent.did);
    const space = await openVotingSpace(voters.slice(1), 'larger things');
    const init = { tier: 'tactical', question: 'Deploy on Friday?', options, voters } as const;
    const result = await decideTier(agents[0]!, space, { ...init, ballotMs: 1_500, phaseMs: 5_000 });
    expect(result).toMatchObject({ outcome: 'yes', by: 'debate' });
    const [ballot, debated] = result.steps;
    expect(ballot).toMatchObject({ kind: 'ballot', outcome: { outcome: 'undecided' } });
    const said = debated?.kind === 'debate' ? debated.end.arguments : [];
    expect(said.filter((argument) => argument.phase === 'propose').length).toBe(4);
    expect(said.filter((argument) => argument.phase === 'revise' && argument.option === 'yes').length).toBe(
      4,
    );
  });

  test('strategic: five rounds, then a person with all that was said before it', async () => {
    const voters = agents.map((agent) => agent.did);
    const space = await openVotingSpace(voters.slice(1), 'the largest things');
    const init = { tier: 'strategic', question: 'Sell the company?', options, voters } as const;
    const [result, asked] = await Promise.all([
      decideTier(agents[0]!, space, { ...init, phaseMs: 5_000 }),
      answerPerson(0, 'no'),
    ]);
    expect(result).toMatchObject({ outcome: 'no', by: 'person' });
    expect(result.steps.map((step) => step.kind)).toEqual(['debate', 'person-asked', 'person-answered']);
    const { why, opinions } = asked.opinions as { why: string; opinions: Record<string, unknown[]> };
    expect(why).toMatch(/did not converge/);
    expect(Object.keys(opinions).sort()).toEqual(['no', 'yes']);
  });

  test('from the command line, by a group found by semantic search', async () => {
    const end = await askGroup('--tier', 'tactical', '--ballot-seconds', '1.5');
    expect(end).toMatchObject({ outcome: 'yes', by: 'debate', tier: 'tactical', voters: 4 });
  });
});

/** What `ampmesh decisions ask --json` prints, asked of those who release software. */
async function askGroup(...flags: readonly string[]): Promise<unknown> {
  const [node] = world.nodes;
  const child = spawn(
    process.execPath,
    [
      ...[bin, 'decisions', 'ask', 'Deploy on Friday?', '--option', 'yes', '--option', 'no'],
      ...['--who', 'releases software', '--json', '--node', node!.agentUrl, '--token', node!.token, ...flags],
    ],
    { stdio: ['ignore', 'pipe', 'inherit'] },
  );
  let out = '';
  for await (const chunk of child.stdout) out += String(chunk);
  return JSON.parse(out);
}

describe('a node’s approval rule', () => {
  test('holds a named action until a person approves it', async () => {
    const [ann, bob] = agents as [Agent, Agent];
    const heard: string[] = [];
    const end = bob.on('message', (message) => {
      if (message.type === 'award') heard.push(message.task);
    });
    const send = (task: string) =>
      ann.send({
        type: 'award',
        to: bob.did,
        task,
        fencing: 1,
        content: 'roll out',
        context: { action: 'deploy' },
      });
    const first = '01890000-0000-7000-8000-00000000000a';
    const second = '01890000-0000-7000-8000-00000000000b';
    const held = await send(first);
    const denied = await send(second);
    const { approvals } = world.nodes[0]!.peer;
    const all = approvals.list().filter((approval) => approval.answer === undefined);
    // The command line's asker wanted to close its space: that came to the other gate.
    expect(all.filter((approval) => approval.question.includes('"dissolve"')).length).toBe(1);
    const waiting = all.filter((approval) => approval.question.includes('"deploy"'));
    expect(waiting.map((approval) => approval.id).sort()).toEqual([held, denied].sort());
    expect(waiting[0]).toMatchObject({ question: 'May ann do "deploy"?', fromName: 'ann' });
    expect(heard).toEqual([]);

    const refused = new Promise((resolve) => ann.on('error', resolve));
    approvals.answer(denied, { verdict: 'deny', reason: 'not today' });
    expect(await refused).toMatchObject({ code: 'AMP-1860', facts: { about: denied } });
    const arrived = new Promise((resolve) =>
      bob.on('message', ({ type }) => type === 'award' && resolve(type)),
    );
    approvals.answer(held, { verdict: 'approve' });
    await arrived;
    expect(heard).toEqual([first]);
    end();
  });
});

test('a group of which too few join decides nothing', async () => {
  const end = await askGroup('--count', '9');
  expect(end).toMatchObject({ outcome: 'undecided', reason: 'too-few-joined', voters: 4, steps: [] });
  expect(await askGroup('--count', '9', '--quorum', '4', '--ballot-seconds', '1.5')).toMatchObject({
    voters: 4,
    steps: ['ballot'],
  });
});
