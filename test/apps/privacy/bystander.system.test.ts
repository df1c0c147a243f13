/** Three trusted machines form coalitions and vote. Every text has the marker `OSPREY`, and Bob's laptop takes no part. */
import { execFile } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  type AgentDefinition,
  connectSpace,
  createAgentKey,
  defineAgent,
  defineSkill,
  formCoalition,
  type RunningAgent,
  serveCoalitions,
  startAgents,
} from '../../../client.ts';
import { nothing } from '../../../protocol/budget/amount.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { nodesInProcess, until, untilKnown } from '../../harness/nodes.ts';
import { openSharedVenv } from '../../python/venv.ts';

const marker = /osprey/i;
const mesh = nodesInProcess();
const laptop = 3;
const appraise = defineSkill({ name: 'appraise', description: 'Appraises an employee' });
const discuss = defineSkill({ name: 'discuss', description: 'Discusses a case' });
const running: RunningAgent[] = [];
const heardByBob: unknown[] = [];
let chair: RunningAgent;
let bob: RunningAgent;
let staff: RunningAgent[];

async function start(at: number, definition: AgentDefinition): Promise<RunningAgent> {
  const { agentUrl: url, agentToken: token } = mesh.nodes[at]!;
  const connect = async () => ({ key: await createAgentKey(), nodes: [{ url, token }] });
  running.push(
    ...(await startAgents([defineAgent(definition)], {
      connect,
      onWarning: () => undefined,
      onError: () => undefined,
    })),
  );
  return running.at(-1)!;
}

function readFiles(at: number): string {
  return globSync('**/*', { cwd: join(mesh.folder, `n${at}`), withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'latin1'))
    .join();
}

/** Waits until the laptop has so many team records, and then looks for the marker. */
async function expectNoWord(recordCount: number): Promise<void> {
  const { peer, httpUrl, token } = mesh.nodes[laptop]!;
  await until(() => peer.learning.book.playCount >= recordCount);

  const agents = staff.map(({ did }) => did);
  const replies: unknown[] = [heardByBob, peer.decisions.list()];
  for (const skills of [[], ['[skill:appraise]']]) {
    replies.push(await bob.agent.query('experience', 'Decide whether to dismiss OSPREY', { agents, skills }));
  }
  for (const route of ['decisions', 'approvals', 'agents', 'spaces']) {
    const response = await fetch(`${httpUrl}/${route}`, { headers: { authorization: `Bearer ${token}` } });
    replies.push(await response.text());
  }

  expect(JSON.stringify(replies)).not.toMatch(marker);
  expect(new RegExp(`.{0,200}${marker.source}.{0,100}`, 'is').exec(readFiles(laptop))?.[0]).toBeUndefined();
}

const countRecords = () => mesh.nodes[laptop]!.peer.learning.book.playCount;

beforeAll(async () => {
  await mesh.startSome(4);
  for (const { peer } of mesh.nodes) peer.tokens.assignMachine(mesh.nodes[laptop]!.peer.self, 'bob');

  const skills = [
    appraise.handle((text) => (text.includes('fail') ? Promise.reject(new Error(text)) : `${text} done`)),
    discuss.handle(async (text, _self, work) =>
      String(await work.space?.post({ type: 'proposal', content: text })),
    ),
  ];
  staff = [];
  for (const at of [0, 1, 2]) {
    staff.push(await start(at, { name: `hr${at}`, skills, onBallot: ({ options }) => options[0] }));
  }
  chair = await start(0, { name: 'chair' });
  bob = await start(laptop, { name: 'bob', onBallot: () => 'no' });
  bob.agent.on('message', (message) => heardByBob.push(message));
  bob.agent.on('event', (_, event) => heardByBob.push(event));

  await untilKnown(
    chair.agent,
    [...staff, bob].map(({ agent }) => agent),
  );
  await until(() =>
    staff.every(({ did }) => mesh.nodes[0]!.peer.capabilities.capabilitiesOf(did).length > 2),
  );
});

afterAll(async () => {
  await Promise.all(running.map((agent) => agent.stop(0)));
  await mesh.stop();
});

test('coalitions of defined agents leave no word, and their requester still finds them by their goal', async () => {
  const goal = 'Decide whether to dismiss OSPREY';
  const { workers } = await chair.formCoalition({
    goal,
    parts: { OSPREY_part: appraise.with('OSPREY input') },
  });
  await chair.formCoalition({
    goal: 'OSPREY, with a space',
    parts: { OSPREY_talk: discuss.with('OSPREY input') },
  });
  const failing = chair.formCoalition({
    goal: 'OSPREY fails',
    // Without a finished part, the input would count as the cause, and leave no record.
    parts: { OSPREY_good: appraise.with('OSPREY input'), OSPREY_bad: appraise.with('OSPREY fail') },
  });
  await expect(failing).rejects.toMatchObject({ code: 'AMP-1407' });
  await expectNoWord(3);

  const agents = [staff.find(({ name }) => name === workers.OSPREY_part)!.did];
  const own = await chair.agent.query('experience', 'Whether to dismiss OSPREY', { agents });
  const shared = await bob.agent.query('experience', '', { agents, skills: ['[skill:appraise]'] });
  expect([own.explain?.kind, shared.explain?.kind]).toEqual([goal, 'skills: appraise']);
  expect(fieldsOf(fieldsOf(own.items[0]).expectation).evidence).toBeGreaterThan(0.9);
  expect(readFiles(0)).toMatch(marker);
});

test('another token at the requester’s own node finds no goal', async () => {
  const { agentUrl: url, httpUrl, token } = mesh.nodes[0]!;
  const created = await fetch(`${httpUrl}/tokens`, {
    method: 'POST',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ name: 'colleague', may: ['join'], expiresAt: Date.now() + 3_600_000 }),
  });
  const nodes = [{ url, token: String(fieldsOf(await created.json()).token) }];
  const connect = async () => ({ key: await createAgentKey(), nodes });
  running.push(...(await startAgents([defineAgent({ name: 'colleague' })], { connect })));

  const agents = staff.map(({ did }) => did);
  const { explain } = await running
    .at(-1)!
    .agent.query('experience', 'Decide whether to dismiss OSPREY', { agents });
  expect(explain?.kind).toBeUndefined();
});

test('a lower-level coalition and a job in a space leave no word', async () => {
  const before = countRecords();
  const asker = await mesh.attach(0, 'asker');
  const worker = await mesh.attach(1, 'adder', [{ capability: 'add', text: 'Adds up invoices' }]);
  await untilKnown(asker, [worker]);
  const serving = serveCoalitions(worker, {
    consider: () => ({ cost: nothing, quality: 0.9, confidence: 0.9, skills: ['Adds up OSPREY invoices'] }),
    work: () => 'OSPREY sum',
  });
  const team = await formCoalition(asker, {
    goal: 'OSPREY sums',
    skills: ['Adds up OSPREY invoices'],
    to: [worker.did],
  });
  expect(await team.ended).toMatchObject({ outcome: { kind: 'result' } });
  serving.stop();

  worker.on('message', (message) => {
    const { type, space, from, id } = message;
    if (type === 'invite') void worker.send({ type: 'accept', to: from, space: space!, invitation: id });
    if (type === 'broadcast') {
      void worker.send({ type: 'proposal', space: space!, content: 'OSPREY', meets: ['osprey'] });
    }
  });
  const requirements = [{ id: 'osprey', text: 'OSPREY requirement' }];
  const { space } = await connectSpace(asker, [worker.did], { goal: 'OSPREY job', requirements });
  await until(() => space.view().contributions.length > 0);
  await asker.send({ type: 'dissolve', space: space.id, reason: 'OSPREY is done' });
  await expectNoWord(before + 2);
});

test.for(['majority', 'two-thirds', 'unanimity', 'approval', 'ranked', 'byzantine'] as const)(
  'a vote by the rule %s leaves no word',
  async (rule) => {
    const vote = await chair.decide({
      question: 'OSPREY?',
      options: ['OSPREY yes', 'OSPREY no'],
      voters: staff,
      rule,
    });
    expect(vote).toMatchObject({ outcome: 'OSPREY yes', toleratedFaults: 0 });
    await expectNoWord(0);
  },
);

test('the coalitions and votes of a Python agent leave no word', async () => {
  const before = countRecords();
  const { python } = await openSharedVenv();
  const { httpUrl, agentToken } = mesh.nodes[0]!;
  const env = {
    ...process.env,
    AMPMESH_HOME: join(mesh.folder, 'home'),
    AMPMESH_NODE: httpUrl,
    AMPMESH_TOKEN: agentToken,
  };
  await promisify(execFile)(python, [join(import.meta.dirname, 'python_requester.py')], { env });
  await expectNoWord(before + 2);
});
