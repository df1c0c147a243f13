/** Two people give work at the same time, in every way and to every kind of worker. Each is billed what the provider has logged for her. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openModelKind } from '../../../apps/launch/yaml/llm-agent-kind.ts';
import { defineSkill, openFlows, openJobs, type RunningAgent } from '../../../client.ts';
import { runDetachedWork } from '../../../server/job-runner.ts';
import { ways as awaitedWays, type Way, type Worker } from '../../client/scope/ways/ways.ts';
import { joinThin } from '../../client/thin/join-thin.ts';
import { until } from '../../harness/nodes.ts';
import type { HeldServer } from '../model-sharing/scene.ts';
import { usePayerScene } from './payer-scene.ts';

const scene = usePayerScene();
const people = ['dana', 'erik'];
const description = 'Writes a poem about tea';
const skillOf = (name: string) => defineSkill({ name, description, readOnly: true });
const laterOf = (name: string) =>
  defineSkill({ name: `${name}-later`, description: 'Keeps a diary', state: { name } });
const deskOf = (name: string) => defineSkill({ name, description: 'Serves a customer at the front desk' });

/** Only an agent with handlers takes these. */
const handlerWays: Readonly<Record<string, Way>> = {
  'a broadcast': (self, _, text) => self.broadcast(text),
  async 'a task of a queue'({ agent }, { name }, text) {
    return agent.queue(name).result(await agent.queue(name).add(text));
  },
  'a call with a key': (self, { name }, text) => self.call(laterOf(name), text, { key: 'k' }),
};
const ways: Readonly<Record<string, Way>> = {
  ...awaitedWays,
  ...handlerWays,
  'a ballot': (self, { did }, question) => self.decide({ question, options: ['yes', 'no'], voters: [did] }),
  async 'a stored workflow'({ agent }, { skill }, input) {
    const flows = openFlows(agent);
    return flows.result(await flows.start({ steps: { poem: { call: skill.name, input } } }));
  },
  async 'a detached job'({ agent }, _, query) {
    const jobs = openJobs(agent);
    return jobs.result((await jobs.start({ query })).id);
  },
};
const pythonWays = ['a call', 'a call by mail', 'a part', 'a ballot', 'ask', ...Object.keys(handlerWays)];

/** Each starts a worker of that name, and returns the function that stops it. */
const kinds: Readonly<Record<string, (name: string) => Promise<() => unknown>>> = {
  async typescript(name) {
    const poet = await scene.startAgent(1, {
      name,
      skills: [skillOf(name).handle((text, self) => self.llm(text))],
      onStart: (self) => void self.agent.queue<string, string>(name).serve(({ value }) => self.llm(value)),
      onBid: ({ goal }, self) => self.llm(goal).then(() => 0.9),
      onBallot: ({ question }, self) => self.llm(question).then(() => 'yes'),
      onBroadcast: ({ text }, self) => self.llm(text).then(() => undefined),
    });
    const later = laterOf(name).handle((text, self) => self.sleep(100).then(() => self.llm(text)));
    const diarist = await scene.startAgent(1, { name: 'diarist', skills: [later] });
    return () => Promise.all([poet.stop(), diarist.stop()]);
  },
  python: () => scene.startPython(1, 'poet'),
  async thin(name) {
    const skills = [{ name, description, readOnly: true }];
    const { socket } = await joinThin(
      scene.addressOf(1),
      { name, skills },
      { [name]: (prompt, { call }) => call('llm', { prompt }) },
    );
    return () => socket.close(1000);
  },
  async yaml(name) {
    const text = `name: ${name}\ncan: ${description}\nmodel: mesh/mock\n`;
    return scene.run(1, await openModelKind(join(scene.mesh.folder, 'poet.yaml'), () => undefined, text))
      .stop;
  },
};

let provider: HeldServer;
let users: RunningAgent[];
let desk: RunningAgent;
let worker: Worker;
let orderCount = 0;

beforeAll(async () => {
  provider = await scene.serve('mock');
  await scene.start(2, people);
  scene.share(0, 'server', { url: provider.url });
  await scene.untilListed('mock', 1);
  for (const node of scene.mesh.nodes) scene.atEnd(runDetachedWork(node, 'runner', () => undefined));

  const handler = deskOf('desk').handle(async (order, self) => {
    const [way, , text] = order.split(': ') as [string, string, string];
    await ways[way]!(self, worker, text);
    return 'served';
  });
  desk = await scene.startAgent(0, { name: 'desk', skills: [handler] });
  await scene.startPython(0, 'desk');
  users = await Promise.all(
    people.map((name) => scene.startAgent(1, { name }, { token: scene.tokens[name] })),
  );
  await until(async () => (await users[0]!.find('python-desk').catch(() => []))[0]?.skill === 'python-desk');
}, 180_000);

async function readBilled(): Promise<Record<string, number>> {
  const { usage } = await scene.readUsage(1, 'by=person');
  return Object.fromEntries(usage.map(({ caller, calls }) => [caller, calls]));
}

function readLogged(): Record<string, number> {
  const payers = provider.calls.map(
    ({ body }) => /for (dana|erik)/.exec(JSON.stringify(body))?.[1] ?? 'nobody',
  );
  return Object.fromEntries(
    Map.groupBy(payers, String)
      .entries()
      .map(([name, { length }]) => [name, length]),
  );
}

async function expectOwnBills(skill: string, way: string): Promise<void> {
  const before = readLogged();
  const order = (name: string) =>
    `${way}: ${worker.name}: ${description} for ${name} ${++orderCount}: ${worker.did}`;
  await Promise.all(users.map((user, at) => user.call(deskOf(skill), order(people[at]!))));

  await expect.poll(async () => [await readBilled()]).toEqual([readLogged()]);
  for (const name of people) expect(readLogged()[name]).toBeGreaterThan(before[name] ?? 0);
}

describe.each(Object.keys(kinds))('a worker of the kind %s', (kind) => {
  const name = `${kind}-poet`;
  const hasHandlers = kind === 'typescript' || kind === 'python';
  const isTaken = (way: string) =>
    hasHandlers || !(way in handlerWays || (way === 'a ballot' && kind === 'thin'));
  let stopWorker: () => unknown;

  beforeAll(async () => {
    stopWorker = await kinds[kind]!(name);
    await until(async () => (await users[0]!.find(name).catch(() => []))[0]?.skill === name);
    const [found] = await users[0]!.find(name);
    worker = { did: found!.did, name, skill: skillOf(name) };
  });
  afterAll(async () => {
    await stopWorker();
    // The next worker has the same description, so wait until a search no longer finds the stopped one.
    await until(async () =>
      (await desk.agent.discover(description))[0]!.hits.every(({ agent }) => agent !== worker.did),
    );
  });

  test.each(Object.keys(ways).filter(isTaken))('bills each payer of %s', (way) =>
    expectOwnBills('desk', way),
  );
  test.each(pythonWays.filter(isTaken))('bills each payer of %s from Python', (way) =>
    expectOwnBills('python-desk', way),
  );
});

test('the bills by agent and by run have the same calls', async () => {
  const { usage: byAgent } = await scene.readUsage(1, 'by=agent');
  expect(byAgent.map(({ agent }) => agent).sort()).toEqual(
    ['diarist', ...Object.keys(kinds).map((kind) => `${kind}-poet`)].sort(),
  );
  expect(byAgent.reduce((sum, { calls }) => sum + calls, 0)).toBe(provider.calls.length);

  // For each person, the 4 workers had a workflow, a job and an `ask` from Python, and 2 had 2 calls with a key.
  const { usage: byRun } = await scene.readUsage(1, 'by=run,person');
  expect(new Set(byRun.map(({ run }) => run)).size).toBe(people.length * (4 * 3 + 2 * 2));
  expect(byRun).toHaveLength(people.length * (4 * 3 + 2 * 2));
});

test('a person reads only her own usage', async () => {
  const report = await scene.readUsage(1, 'by=person', scene.tokens.dana);
  expect(report).toMatchObject({ usage: [{ caller: 'dana' }], isEverybody: false, missing: [] });
});
