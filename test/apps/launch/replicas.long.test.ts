/** docs/deploy.md with a real service: three replicas of a TypeScript, a Python, an LLM and a command agent. The tests are one story. */

import {
  globSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  ask,
  createAgentKey,
  defineAgent,
  defineSkill,
  defineTopic,
  getDone,
  type RunningAgent,
  requestTask,
  startAgents,
} from '../../../client.ts';
import { type ModelServer, startModelServer } from '../../harness/model-server.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { createVenv } from '../../python/venv.ts';
import { survey } from '../deploy/scene.ts';
import { launchers } from './launchers.ts';

const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-replicas-')));
const runsFile = machine.write('runs', '');
const skillOf = (name: string) => defineSkill({ name, description: 'x' });
const counterOf = (name: string) => defineSkill({ name, description: 'x', state: { name } });
const callers: RunningAgent[] = [];
let llm: ModelServer;
let user: RunningAgent;
let node: { readonly url: string; readonly token: string };

const typescript = `
import { appendFileSync } from 'node:fs';
import { defineAgent, defineSkill, defineTopic } from 'ampmesh/client';
const record = (_, self) => (appendFileSync(${JSON.stringify(runsFile)}, 'mailer\\n'), self.name);
const count = defineSkill({ name: 'letters', description: 'Counts', state: { name: 'letters', initial: { n: 0 } } });
export const agent = defineAgent({
  name: 'mailer',
  skills: [
    defineSkill({ name: 'voucher', description: 'Sends a voucher to a customer' }).handle(record),
    count.handle((_, __, { state }) => String(++state.n)),
  ],
  topics: [defineTopic('orders').handle(record)],
  runOnce: ['topics'],
  onBallot: () => 'yes',
});
`;
const python = `
from ampmesh import Agent, Skill, State, Topic
agent = Agent("baker", run_once=["on_topic"])
def record(text: str) -> str:
    with open(${JSON.stringify(runsFile)}, "a") as file:
        file.write("baker\\n")
    return "baked"
agent.skill(Skill("bake", "Bakes sourdough bread", llm="allow"))(record)
agent.skill(Skill("refund", "Refunds a payment to a bank account", llm="named"))(record)
agent.on_topic(Topic("orders"))(record)
agent.on_ballot(lambda _: "yes")
@agent.skill(Skill("loaves", "Counts", state=State("loaves", {"n": 0})))
def count(text, task):
    task.state["n"] += 1
    return str(task.state["n"])
@agent.skill(Skill("relay", "Relays", llm="named"))
async def relay(text: str) -> str:
    found = await agent.find("Sends a voucher to a customer")
    return f"{len(found)} {await agent.call(Skill('voucher', 'x'), text, to='mailer')}"
`;

function takeRuns(): string[] {
  const runs = readFileSync(runsFile, 'utf8').split('\n').filter(Boolean);
  writeFileSync(runsFile, '');
  return runs.sort();
}

async function connect(environment = ''): Promise<RunningAgent> {
  node = {
    url: (await machine.status()).service!.node.httpUrl!,
    token: readFileSync(join(machine.home, '.ampmesh/node/agent-token'), 'utf8').trim(),
  };
  const nodes = [{ ...node, url: `${node.url.replace('http', 'ws')}/amp/mesh` }];
  const init = { environment, connect: async () => ({ nodes, key: await createAgentKey() }) };
  callers.push(...(await startAgents([defineAgent({ name: 'user' })], init)));
  return callers.at(-1)!;
}

async function post(path: string, body: object): Promise<void> {
  const headers = { authorization: `Bearer ${node.token}`, 'content-type': 'application/json' };
  const response = await fetch(`${node.url}${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
  expect(response.status, await response.text()).toBe(200);
}

const countBoth = (caller: RunningAgent) =>
  Promise.all(['letters', 'loaves'].map((name) => caller.call(counterOf(name), '', { key: 'kim' })));
const listOnline = async (name: string) =>
  (await user.agent.listAgents()).filter((agent) => agent.name === name && agent.isOnline);

beforeAll(async () => {
  llm = await startModelServer({
    scripts: {
      scripted: () => ({ text: 'It is a robin.' }),
      first: ({ text }) => ({
        text: text.includes('Which notes') ? '{"notes": [1], "contradictions": []}' : 'It is the MTU.',
      }),
    },
  });
  const venv = await createVenv(machine.home);
  await venv.install('websockets', 'cryptography');
  machine.env.PATH = [dirname(venv.python), machine.env.PATH].join(delimiter);

  machine.write('shop/mailer.ts', typescript);
  machine.write('shop/baker.py', python);
  machine.write(
    'shop/tuner.yaml',
    `can: Tunes concert pianos\nrun: [sh, -c, 'echo tuner | tee -a ${runsFile}']\n`,
  );
  machine.write(
    'shop/birder.yaml',
    `can: Identifies garden birds\nmodel: { url: "${llm.url}", name: scripted, price: { in: 100, out: 100 } }\n`,
  );
  await machine.run('up', ...(await ownPortFlags()));
  await machine.run('deploy', 'allow');
  user = await connect();
});

afterAll(async () => {
  await Promise.all(callers.map((caller) => caller.stop()));
  await machine.try('down');
  await llm.stop();
  rmSync(machine.home, { recursive: true, force: true, maxRetries: 3 });
});

test('three replicas are deployed', async () => {
  expect((await machine.try('deploy', 'shop', '--replicas', '3')).code).toBe(0);
});

test.each([
  ['mailer', 'Send a voucher to a customer'],
  ['baker', 'Bake sourdough bread'],
  ['tuner', 'Tune the concert piano'],
])('each way to reach %s runs it once', async (name, text) => {
  const message = { messageId: name, role: 'ROLE_USER', parts: [{ text }] };
  const ways = [
    () => machine.run('ask', '--agent', name, text),
    () => post('/v1/chat/completions', { model: name, messages: [{ role: 'user', content: `${text} now` }] }),
    () => post(`/a2a/agents/${name}/message:send`, { message }),
    () => user.call(text, text, { to: name }),
    () => getDone(user.agent, { capability: text }, text),
  ];
  for (const way of ways) {
    await way();
    expect(takeRuns(), String(way)).toEqual([name]);
  }
});

test('one replica of an LLM agent answers a question, and the status shows its cost', async () => {
  await machine.run('ask', '--agent', 'birder', 'Which bird has a red breast?');
  const listUsage = async () =>
    (await survey(machine)).deployments[0]!.replicas.flatMap((replica) => replica.llm);
  await expect.poll(listUsage).toMatchObject([{ agent: 'birder-0', calls: llm.calls.length }]);
  expect(await machine.run('deploy', 'status')).toMatch(/birder-0\W+\d+\W+\d+\W+0\.\d+/);
});

test('code agents vote once, handle a topic once, and find each other once', async () => {
  const { ballots } = await user.decide({
    question: 'Open?',
    options: ['yes', 'no'],
    voters: ['mailer', 'baker'],
  });
  expect(ballots).toEqual({ mailer: ['yes'], baker: ['yes'] });

  await user.publish(defineTopic('orders'), 'tea');
  await expect.poll(() => readFileSync(runsFile, 'utf8')).toMatch(/^(?=.*baker)(?=.*mailer)/s);
  expect(await user.call(skillOf('relay'), 'Kim')).toBe('1 mailer');
  expect(takeRuns()).toEqual(['baker', 'mailer', 'mailer']);
});

test('a Python skill that must be named runs for no question', async () => {
  const query = 'Did we refund the payment to the bank account?';
  const { did } = (await listOnline('baker'))[0]!;
  await expect(ask(user.agent, { query, only: [did] })).rejects.toThrow('ampmesh call baker/refund');
  await expect(requestTask(user.agent, did, query)).rejects.toThrow('must be named');

  await user.call(skillOf('refund'), 'Lee');
  expect(takeRuns()).toEqual(['baker']);
});

test('agent dev and a named environment take neither the calls nor the state of production', async () => {
  expect(await countBoth(user)).toEqual(['1', '1']);
  const dev = await launchers.dev.start(machine, 'shop');
  onTestFinished(async () => void (await dev.stop()));
  await machine.run('deploy', 'shop', '--environment', 'staging');
  await expect.poll(dev.output).toMatch(/^(?=.*Running baker)(?=.*Running mailer)/s);

  for (const environment of ['staging', /AMPMESH_ENVIRONMENT=([\w-]+)/.exec(dev.output())![1]!]) {
    const tester = await connect(environment);
    expect(await tester.call(skillOf('relay'), 'Kim')).toBe(`1 mailer~${environment}`);
    expect(await countBoth(tester)).toEqual(['1', '1']);
  }
  await machine.run('ask', '--agent', 'tuner~staging', 'Tune it');

  const workers = await Promise.all(Array.from({ length: 30 }, () => user.call(skillOf('voucher'), 'Kim')));
  expect(new Set(workers)).toEqual(new Set(['mailer']));
  expect(await countBoth(user)).toEqual(['2', '2']);
  await machine.run('deploy', 'remove', 'shop-staging');
});

test('three replicas of each LLM agent pool each fact once', async () => {
  for (const file of readdirSync('examples/incident').filter((file) => file.endsWith('.yaml'))) {
    const text = readFileSync(`examples/incident/${file}`, 'utf8');
    machine.write(
      `incident/${file}`,
      text.replace('model: auto', `model: { url: "${llm.url}", name: first }`),
    );
  }
  await machine.run('deploy', 'incident', '--replicas', '3');

  const { team } = JSON.parse(
    await machine.run('ask', 'Why does checkout keep failing with a timeout?', '--json'),
  );
  expect(team.facts).toHaveLength(4);
  await machine.run('deploy', 'remove', 'incident');
});

test('the identity outlasts an upgrade, and a replica’s key outlasts a restart with dangling links', async () => {
  const { identity } = (await listOnline('mailer'))[0]!;
  for (const file of ['baker.py', 'tuner.yaml', 'birder.yaml']) rmSync(join(machine.home, 'shop', file));
  await machine.run('deploy', 'shop', '--replicas', '1', '--trial', '1s');
  const [upgraded] = await listOnline('mailer');
  expect([upgraded!.identity, identity]).toEqual([identity, expect.any(String)]);

  await Promise.all(callers.splice(0).map((caller) => caller.stop()));
  await machine.run('down');
  for (const home of globSync(join(machine.home, '.ampmesh/deployers/*/replicas/shop/*'))) {
    unlinkSync(join(home, 'running'));
    symlinkSync(join(machine.home, 'moved'), join(home, 'running'));
  }
  await machine.run('up', '--detach');
  user = await connect();
  await expect.poll(() => listOnline('mailer')).toMatchObject([{ did: upgraded!.did, identity }]);
});

test('dismissing the pass ends its instances', async () => {
  const { identity } = (await listOnline('mailer'))[0]!;
  const { hosts } = JSON.parse(await machine.run('deploy', 'status', '--json'));
  await machine.run('deploy', 'dismiss', hosts[0].pass);
  await expect.poll(() => user.agent.listAgents([identity!])).toEqual([]);
});
