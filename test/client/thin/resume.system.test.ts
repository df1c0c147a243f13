/** Cuts a thin worker off after each kind of recorded operation. Another one resumes its runs, and none acts twice. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { until } from '../../harness/nodes.ts';
import { createStateKey } from './state-key.ts';
import type { Frame, HandlerContext } from './thin-client.ts';
import { createThinMesh } from './thin-mesh.ts';

const { mesh, thin, stopAgents } = createThinMesh();
beforeAll(() => mesh.start());
afterEach(stopAgents);
afterAll(() => mesh.stop());

type Call = HandlerContext['call'];
type Case = (call: Call, name: string) => Promise<unknown>;

const { stateKey, onPermit } = createStateKey();
const moment = '2027-01-08T09:30:00.123456+02:00';
const twenty = JSON.rawJSON('20.0');
const results: Frame = { twenty, moment, keys: { 9: 'best', 2: 'next' }, model: { total: twenty } };

const stepOf = (name: string, input?: unknown) => ({ method: 'step', value: { name, input } });
const step =
  (name: string, input?: unknown): Case =>
  (call) =>
    call('step', { name, input });
const race: Case = (call) => call('race', { calls: { slow: stepOf('slow'), fast: stepOf('fast') } });

/** The steps whose names begin with "act" count as effects. */
const cases: Readonly<Record<string, Case>> = {
  step: step('act'),
  'step, object input': step('act', { order: 7, parts: ['a'] }),
  'step, bytes input': step('act', 'AAE='),
  'step, input 20.0': step('act', { euros: twenty }),
  'step, date input': step('act', moment),
  'step, result 20.0': step('act twenty'),
  'step, date result': step('act moment'),
  'step, numbered keys': step('act keys'),
  'step, object result': step('act model'),
  'step that fails': (call) => call('step', { name: 'act fail' }).catch(({ name, data }) => [name, data]),
  'step that times out': (call) =>
    call('race', { calls: { paid: stepOf('act slow'), late: { method: 'sleep', value: { ms: 1_500 } } } }),
  'nested steps': step('outer'),
  'race of two steps': race,
  async 'sleep 2 s'(call) {
    await call('sleep', { ms: 2_000 });
    return call('step', { name: 'act' });
  },
  async 'sleep 61 s'(call) {
    await call('step', { name: 'act' });
    await call('sleep', { ms: 61_000 });
    return 'woke';
  },
  call: (call, input) => call('call', { skill: 'pay', input }),
  'keyed call': (call, input) => call('call', { skill: 'book', input, key: 'k' }),
  formCoalition: (call, input) =>
    call('formCoalition', { goal: 'Pay', parts: { a: { skill: 'pay', input } } }),
  decide: (call, question) => call('decide', { question, options: ['yes', 'no'], voters: ['bank'] }),
  find: (call) => call('find', { text: 'Pays', count: 1 }),
  'graph.set': (call) => call('graph.set', { subject: 'tank', predicate: 'level', value: 3 }),
  'traces.deposit': (call) => call('traces.deposit', { location: 'resume/a' }),
  async queue(call, value) {
    return call('queue.result', { queue: 'bills', id: await call('queue.add', { queue: 'bills', value }) });
  },
};

/** Runs each case on a worker that is then cut off. Returns what the two workers have seen, and each effect. */
async function resume(
  skillName: string,
  table: Readonly<Record<string, Case>>,
  beforeSecond?: () => Promise<unknown>,
) {
  const skill = {
    name: skillName,
    description: 'Runs one case',
    state: { name: skillName },
    concurrency: 64,
  };
  const seen = { first: {} as Frame, second: {} as Frame };
  const acts: string[] = [];
  const suspended: string[] = [];

  async function onStep({ name, key }: Frame, { call, signal }: HandlerContext): Promise<unknown> {
    const [first, last] = name.split(' ');
    if (first === 'act') acts.push(key);
    if (name === 'outer') return call('step', { name: 'act' });
    if (last === 'fail') throw Object.assign(new Error('declined'), { name: 'Declined', data: { at: 1 } });
    if (name.endsWith('slow')) await sleep(3_000, undefined, { signal });
    if (name === 'close') await sleep(Math.random() * 3);
    return results[last] ?? name;
  }

  function startWorker(phase: keyof typeof seen) {
    async function run(name: string, { call, signal }: HandlerContext): Promise<string> {
      const result = await table[name]!(call, name).catch((error) => {
        if (error.facts?.isSuspended && signal.aborted) suspended.push(name);
        throw error;
      });
      seen[phase][name] = result ?? null;
      if (phase === 'first') await once(signal, 'abort');
      return '';
    }
    const join = { name: `${skillName}-${phase}`, stateKey, skills: [skill] };
    return thin(join, { [skillName]: run, onStep, onPermit });
  }

  const first = await startWorker('first');
  const caller = await thin({ name: `${skillName}-caller` });
  const names = Object.keys(table);
  const calls = Promise.all(names.map((key) => caller.call('call', { skill: skillName, input: key, key })));
  await Promise.race([
    calls,
    until(() => Object.keys(seen.first).length + suspended.length === names.length),
  ]);

  first.socket.terminate();
  await beforeSecond?.();
  const second = await startWorker('second');
  await calls;

  const warnings = [first, second].flatMap(({ client }) =>
    client.frames.filter(({ type }) => type === 'warning'),
  );
  return { ...seen, acts, suspended, warnings, caller };
}

test('each kind of run resumes with the same result, also without its workers, and none acts twice', async () => {
  const served: string[] = [];
  const serve = (name: string) => served.push(name) && 'paid';
  const skills = [
    { name: 'pay', description: 'Pays' },
    { name: 'book', description: 'Books', state: { name: 'books' } },
  ];
  const onBallot = ({ question }: Frame) => serve(question) && 'yes';
  const bank = await thin(
    { name: 'bank', stateKey, skills, queues: [{ name: 'bills' }] },
    { pay: serve, book: serve, onTask: serve, onBallot, onPermit },
  );

  const { first, second, acts, suspended, warnings, caller } = await resume('run', cases, () =>
    bank.call('stop'),
  );

  expect(suspended).toEqual(['sleep 61 s']);
  expect(second).toEqual({ ...first, 'sleep 61 s': 'woke' });
  expect(first['step that fails']).toEqual(['Declined', { at: 1 }]);
  expect(first['step that times out']).toEqual({ winner: 'late' });
  expect([...acts, ...served].sort()).toEqual(
    Object.keys(cases)
      .filter((name) => !/^(race|find|graph|traces)/.test(name))
      .sort(),
  );
  expect((await caller.call('graph.query', { subject: 'tank' })).claims).toHaveLength(1);
  expect((await caller.call('traces.sense', { prefix: 'resume/' }))[0].amount).toBeLessThanOrEqual(1);
  expect(warnings).toEqual([]);
}, 180_000);

test.each<[string, Case]>([
  ['race', (call) => call('race', { calls: { a: stepOf('close', 'a'), b: stepOf('close', 'b') } })],
  [
    'replies',
    async (call) => {
      const steps = ['a', 'b'].map((input) => call('step', { name: 'close', input }).then(() => input));
      const winner = await Promise.race(steps);
      await Promise.all(steps);
      return { winner };
    },
  ],
])('sixty close races have the same winners in their replays: %s', async (name, race) => {
  const table = Object.fromEntries(Array.from({ length: 60 }, (_, at) => [`race ${at}`, race]));
  const { first, second, warnings } = await resume(name, table);

  expect(Object.keys(second)).toHaveLength(60);
  expect(second).toEqual(first);
  expect(warnings).toEqual([]);
});
