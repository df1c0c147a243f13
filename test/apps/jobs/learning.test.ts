/** Agents are chosen, and their votes weighted, by how often they were right. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { tryAgents } from '../../../cli/eval/try-agents.ts';
import {
  type Agent,
  ask,
  connectAgent,
  createAgentKey,
  defineAgent,
  defineSkill,
  rateAnswer,
  reportTeam,
  startAgents,
} from '../../../client.ts';
import { teamRecordSchema } from '../../../discovery/learning/team-record.ts';
import { gradeJob } from '../../../node/runtime/reputation/grade-job.ts';
import { verifyBallotCertificate } from '../../../protocol/decisions/index.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { type Call, copiesOf, inTeamWorld, quoted } from './team-world.ts';

const question = (number: number) => `What is ${number} plus 1000?`;
const toCase = (number: number) => ({
  ask: question(number),
  answers: [String(number + 1000)],
  attach: [],
  expect: [],
  avoid: [],
  facts: [],
});
const sumOf = ({ prompt }: Call) => Number(/What is (\d+) plus/.exec(prompt)![1]) + 1000;
/** The agents in `honest` are right, and all others agree on one wrong answer. */
const replyOf = (honest: readonly string[]) => (call: Call) =>
  call.kind === 'plan'
    ? { plan: { action: 'answer' } }
    : String(sumOf(call) + Number(!honest.includes(call.by)));
const quick = { nodeCount: 1, delayMs: () => 10 };

async function learn(agent: Agent, count: number): Promise<void> {
  for (let number = 0; number < count; number++) await tryAgents(agent, toCase(number), { source: 'known' });
}

test('ratings give the lead to the right agent although its name comes last, and finishing earns nothing', () =>
  inTeamWorld({ ...quick, roles: copiesOf(3), reply: replyOf(['member-2']) }, async ({ ask, owner }) => {
    await ask(question(0));
    expect((await ask(question(1))).team.bids.map(({ evidence }) => evidence)).toEqual([0, 0, 0]);
    const leads: string[] = [];
    for (let number = 2; number < 14; number++) {
      const result = await ask(question(number));
      await rateAnswer(owner, result, Number(result.body === String(number + 1000)));
      leads.push(result.team.leads[0]!);
    }
    expect(leads.slice(-6).filter((name) => name === 'member-2').length).toBeGreaterThanOrEqual(5);
    const [{ hits }] = (await owner.discover(['Answers questions'])) as [
      Awaited<ReturnType<Agent['discover']>>[number],
    ];
    expect(hits.map(({ factors }) => factors.because.reputationMean! > 0.5)).toEqual([true, false, false]);
  }));

test('the grades of 32 voters fit a team record', () =>
  inTeamWorld({ ...quick, roles: copiesOf(32), reply: replyOf([]) }, async ({ ask }) => {
    const { view } = await ask(question(0), { vote: 32 });
    expect(view.team!.plan!.tasks).toHaveLength(32);
    const { members } = gradeJob(view, view.team!, []);
    expect(teamRecordSchema.shape.members.parse(members).map(({ score }) => score)).toEqual(
      Array(31).fill(1),
    );
  }));

test('after a trial, each of two agents leads in the subject that it is right about', () => {
  const subjects = {
    'member-0': (number: number) => `How many moons orbit planet ${number} of that star?`,
    'member-1': (number: number) => `How many eggs go into the dough of cake recipe ${number}?`,
  };
  const reply = ({ kind, by, prompt }: Call) => {
    if (kind === 'plan') return { plan: { action: 'answer' } };
    return prompt.includes('moons') === (by === 'member-0') ? '1000' : '7000';
  };
  return inTeamWorld({ ...quick, roles: copiesOf(2), reply }, async ({ ask, owner }) => {
    for (let number = 0; number < 5; number++) {
      for (const write of Object.values(subjects)) {
        await tryAgents(owner, { ...toCase(0), ask: write(number) }, { source: 'known' });
      }
    }
    for (const [name, write] of Object.entries(subjects)) {
      const { leads, bids } = (await ask(write(9))).team;
      expect(leads).toEqual([name]);
      expect(bids[0]!.reputation).toBeGreaterThan(0.7);
    }
  });
});

test.each([4, 'auto'] as const)('two liars among six lose their seats in votes of %s', (vote) => {
  const honest = ['member-2', 'member-3', 'member-4', 'member-5'];
  return inTeamWorld({ ...quick, roles: copiesOf(6), reply: replyOf(honest) }, async ({ ask, calls }) => {
    for (let number = 0; number < 12; number++) await ask(question(number), { vote });
    expect(calls.some(({ by }) => !honest.includes(by))).toBe(true);
    calls.length = 0;
    for (let number = 12; number < 15; number++) await ask(question(number), { vote });
    expect(calls.filter(({ by }) => !honest.includes(by))).toEqual([]);
  });
});

test('what one node has learned lets a strong agent outvote three weak ones on another, also after both restart', () =>
  inTeamWorld(
    { roles: copiesOf(4), nodeCount: 2, delayMs: () => 10, reply: replyOf(['member-3']) },
    async (world) => {
      const before = await world.ask(question(99), { vote: 'auto' });
      expect([before.body, before.team.vote?.confidence]).toEqual(['1100', null]);
      expect(before.text).toContain('too little evidence');
      await learn(world.owner, 32);
      await pass(3_000);
      for (const place of [0, 1]) {
        world.kill(place);
        await world.boot(place);
        await pass(5_000);
      }
      const elsewhere = await connectAgent({
        nodes: [addressOfPlace(1)],
        name: 'asker',
        key: await createAgentKey(),
      });
      world.calls.length = 0;
      const { vote } = reportTeam((await ask(elsewhere, { query: question(99), vote: 'auto' })).view)!;
      expect([vote?.outcome, world.calls.map(({ by }) => by)]).toEqual(['1099', ['member-3']]);
      expect(vote!.confidence).toBeGreaterThan(0.8);
      expect(verifyBallotCertificate(world.world.agentKeys, vote!.certificate).ok).toBe(true);
      expect(vote!.certificate).toMatchObject({
        decision: { voters: [{ weight: vote!.weights!['member-3'] }] },
      });
    },
  ));

test('an agent gains nothing by rating itself, or a job that it did not request', () =>
  inTeamWorld({ ...quick, roles: copiesOf(2), reply: replyOf([]) }, async ({ ask: askAsOwner, agents }) => {
    const job = await askAsOwner(question(1));
    const lead = agents.get(job.team.leads[0]!)!;
    const scores = { [lead.did]: 1 };
    lead.tellNode({ type: 'judge', task: job.space, agent: lead.did, score: 1, scores, source: 'known' });
    const own = await ask(lead, { query: question(2), vote: 'auto' });
    lead.tellNode({ type: 'judge', task: own.space, agent: lead.did, score: 1, scores, source: 'known' });
    const { bids } = (await askAsOwner(question(3))).team;
    expect(bids.find(({ name }) => name === lead.name)).toMatchObject({ reputation: 0.5, evidence: 0 });
  }));

test('a record never holds the words of a question, and for a private one not even its topic', () =>
  inTeamWorld({ ...quick, roles: copiesOf(2), reply: replyOf([]) }, async ({ ask, owner, agents, world }) => {
    for (const [number, options] of [
      {},
      { isPrivate: true, isWatched: true },
      { only: [agents.get('member-0')!.did] },
    ].entries()) {
      await rateAnswer(owner, await ask(question(number), options), 1);
    }
    await pass(100);
    world.crash(0);
    const rows = world.places[0]!.disk.open().scan('discovery/playbook', '', '', 10);
    const records = rows
      .map(({ value }) => JSON.parse(new TextDecoder().decode(value as Uint8Array)))
      .sort((a, b) => a.at - b.at);
    expect(JSON.stringify(records)).not.toContain('plus');
    expect(records.map(({ source, topic }) => [source, topic !== undefined])).toEqual([
      ['rating', true],
      ['rating', false],
      ['rating', false],
    ]);
  }));

test('the record of agents without an LLM names their skills, and holds no words of a request', () =>
  inTeamWorld({ ...quick, roles: {}, reply: replyOf([]) }, async ({ ask, world }) => {
    const connect = async () => ({ nodes: [addressOfPlace(0)], key: await createAgentKey() });
    const skills = [
      defineSkill({ name: 'add', description: question(0), llm: 'allow' }).handle(() => '1000'),
    ];
    const [adder] = await startAgents([defineAgent({ name: 'adder', skills })], { connect });
    await pass(1_000);
    await ask('What is the secret number plus 1000?', { only: [adder!.agent.did] });
    await ask(question(1));
    await pass(100);
    world.crash(0);
    const rows = world.places[0]!.disk.open().scan('discovery/playbook', '', '', 10);
    const kinds = rows.map(({ value }) => JSON.parse(new TextDecoder().decode(value as Uint8Array)).kind);
    expect(kinds.sort()).toEqual(['skills: add', 'skills: add']);
  }));

test('a named agent whose skill takes typed input says so', () =>
  inTeamWorld({ ...quick, roles: {}, reply: replyOf([]) }, async ({ ask }) => {
    const connect = async () => ({ nodes: [addressOfPlace(0)], key: await createAgentKey() });
    const add = defineSkill({ name: 'add', description: 'Adds', input: z.object({ to: z.int() }) });
    const definition = defineAgent({ name: 'adder', skills: [add.handle(() => '1000')] });
    const [adder] = await startAgents([definition], { connect });
    await pass(1_000);
    await expect(ask(question(1), { only: [adder!.agent.did] })).rejects.toThrow('ampmesh call adder/add');
  }));

test('in an adaptive vote the next agent takes the place of one that fails', () =>
  inTeamWorld(
    {
      ...quick,
      roles: copiesOf(4),
      reply(call) {
        if (call.by === 'member-0' || call.by === 'member-1') throw new Error('the model is down');
        return String(sumOf(call));
      },
    },
    async ({ ask }) => {
      const { end, body, team } = await ask(question(1), { vote: 'auto' });
      expect([end, body, team.vote?.options[0]?.voters.toSorted()]).toEqual([
        'complete',
        '1001',
        ['member-2', 'member-3'],
      ]);
      expect(team.warnings.join()).toContain('the model is down');
    },
  ));

test('every item gets a vote among fixed labels although a voter dies, and the doubtful ones come first', () =>
  inTeamWorld(
    {
      nodeCount: 1,
      roles: copiesOf(3),
      delayMs: () => 1_000,
      reply(call) {
        const number = Number(quoted(call, 'the item')!.replace('=ticket ', ''));
        return { choice: number % 2 === Number(number === 3 && call.by === 'member-1') ? 'bug' : 'feature' };
      },
    },
    async ({ ask, attach, calls, killAgent, owner }) => {
      const files = [
        await attach('tickets.txt', Array.from({ length: 20 }, (_, at) => `=ticket ${at}`).join('\n')),
      ];
      const asked = ask('What kind?', { each: 'line', vote: 3, options: ['bug', 'feature'], files });
      await pass(10_000);
      killAgent('member-2');
      const { end, deliverable } = await asked;
      const csv = new TextDecoder().decode(
        await owner.blobs.get(deliverable!.attachments[0]!, deliverable!.author),
      );
      const rows = csv.trim().split('\r\n').slice(1);
      expect([end, rows.length]).toEqual(['complete', 20]);
      expect(rows[0]).toMatch(/^"tickets.txt, line 4",'=ticket 3,feature,,bug \(member-1\),/);
      expect(
        rows.filter((row) => /ticket \d*[02468],bug,|ticket \d*[13579],feature,/.test(row)),
      ).toHaveLength(20);
      expect(rows.filter((row) => row.includes('no answer (member-2)')).length).toBeGreaterThan(5);
      expect(calls.filter(({ by }) => by === 'member-0')).toHaveLength(20);
    },
  ));
