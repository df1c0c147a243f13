/** What the table of both clients does not cover, on a real node: schemas, values, callbacks, budgets and lost sockets. */
import { once } from 'node:events';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import * as z from 'zod';
import { defineSkill, defineSource } from '../../../client.ts';
import { until } from '../../harness/nodes.ts';
import type { JoinedThin } from './join-thin.ts';
import type { Frame, HandlerContext } from './thin-client.ts';
import { createThinMesh } from './thin-mesh.ts';

const { mesh, thin, typescript, stopAgents } = createThinMesh({ blobBytesMax: 2 ** 24 });
beforeAll(() => mesh.start());
afterEach(stopAgents);
afterAll(() => mesh.stop());

const skillOf = (name: string) => ({
  name,
  description: `Can ${name} an order`,
  readOnly: true,
});
const objectOf = (properties: Frame) => ({ type: 'object', properties, required: Object.keys(properties) });
const untilCancelled = (_: unknown, { signal }: HandlerContext) => once(signal, 'abort');
const listCalls = ({ frames }: { frames: Frame[] }, method: string) =>
  frames.filter((frame) => frame.method === method);

test.each([
  ['stateKey', { skills: [{ ...skillOf('count'), state: { name: 'counts' } }] }],
  ['did', { did: 'did:key:z6MkhaXgBZDvotDkL5257faiztiGiC2QtKLGpbnnEGta2doK' }],
  ['onRecord', { onRecord: {} }],
  ['readOnly', { skills: [{ ...skillOf('count'), readonly: true }] }],
  ['not', { skills: [{ ...skillOf('count'), input: { type: 'object', not: {} } }] }],
])('a join is refused with an error that names `%s`', async (name, join) => {
  await expect(thin({ name: 'refused', ...join })).rejects.toMatchObject({
    code: 'AMP-1502',
    message: expect.stringContaining(name),
  });
});

test('the node checks inputs and outputs against the schemas', async () => {
  const skills = [
    {
      ...skillOf('halve'),
      input: objectOf({ n: { type: 'integer' } }),
      output: objectOf({ half: { type: 'integer' } }),
    },
  ];
  const worker = await thin({ name: 'halver', skills }, { halve: ({ n }) => ({ half: n / 2 }) });
  const { call } = await thin({ name: 'asker' });
  const halve = (input: unknown) => call('call', { skill: 'halve', input });

  expect(await halve({ n: 4 })).toEqual({ half: 2 });
  await expect(halve({ n: 3 })).rejects.toThrow('half: expected integer');
  await expect(halve({ n: 'four' })).rejects.toThrow('n: expected integer');
  await expect(halve({ n: 4, m: 1 })).rejects.toThrow('unknown field');
  expect(listCalls(worker.client, 'skill')).toHaveLength(2);
});

test('bytes, dates and long integers pass through a thin agent unchanged', async () => {
  const form = z.object({ bytes: z.instanceof(Uint8Array), at: z.date(), id: z.bigint() });
  const echo = defineSkill({ ...skillOf('echo'), input: form, output: form });
  const schema = objectOf({ bytes: { type: 'string' }, at: { type: 'string' }, id: { type: 'integer' } });
  const worker = await thin({
    name: 'echoer',
    skills: [{ ...skillOf('echo'), input: schema, output: schema }],
  });
  // The test's client would round the integer.
  worker.socket.removeAllListeners('message').on('message', (data) => {
    const [, value] = /"value":(\{[^}]*\})/.exec(String(data)) ?? [];
    worker.socket.send(`{"type":"call_reply","id":"${JSON.parse(String(data)).id}","value":${value}}`);
  });

  const value = { bytes: new Uint8Array([0, 255]), at: new Date(1e12), id: 2n ** 63n - 1n };
  expect(await (await typescript({ name: 'sender' })).call(echo, value)).toEqual(value);
});

test('a thin agent receives 900 kB, and larger values fail without closing its socket', async () => {
  const size = defineSkill(skillOf('size'));
  await thin(
    { name: 'sizer', skills: [skillOf('size')] },
    { size: (text) => (text === 'long' ? 'x'.repeat(300_000) : `${text.length}`) },
  );
  const sender = await typescript({ name: 'sender' });

  await expect(sender.call(size, 'x'.repeat(2_000_000))).rejects.toThrow('receives at most 1048576');
  await expect(sender.call(size, 'long')).rejects.toThrow('longer than 262144 bytes');
  expect(await sender.call(size, 'x'.repeat(900_000))).toBe('900000');
});

test('a declared error reaches a TypeScript caller as its class, with its data', async () => {
  class SoldOut extends Error {}
  const sell = defineSkill({ ...skillOf('sell'), errors: [SoldOut] });
  const error = Object.assign(new Error('None is left'), { name: 'SoldOut', data: { backInDays: 3 } });
  await thin(
    { name: 'seller', skills: [{ ...skillOf('sell'), errors: ['SoldOut'] }] },
    { sell: () => Promise.reject(error) },
  );

  const thrown = await (await typescript({ name: 'buyer' })).call(sell, 'tea').catch((error) => error);
  expect(thrown).toBeInstanceOf(SoldOut);
  expect(thrown.backInDays).toBe(3);
});

test('each part goes to the agent that bids most for its input', async () => {
  const skills = [{ ...skillOf('greet'), bidsSeeInput: true }];
  for (const [name, language] of [
    ['anna', 'German'],
    ['luc', 'French'],
  ]) {
    await thin(
      { name, skills },
      { greet: () => 'hello', onBid: ({ input }) => (input === language ? 0.9 : 0.1) },
    );
  }
  const part = (input: string) => ({ skill: 'greet', input, bidsSeeInput: true });

  const team = await (await thin({ name: 'host' })).call('formCoalition', {
    goal: 'Greet',
    parts: { a: part('French'), b: part('German') },
  });
  expect(team.workers).toEqual({ a: 'luc', b: 'anna' });
});

test('a hidden input causes a warning, a thought without its handler is refused, and advice names the reference', async () => {
  const listWarnings = ({ client }: JoinedThin) =>
    client.frames.flatMap(({ type, message }) => (type === 'warning' ? message : []));
  const refusals: string[] = [];
  async function onBid() {
    await worker.call('think').catch((error: Error) => refusals.push(error.message));
    return 0.9;
  }
  const worker: JoinedThin = await thin(
    { name: 'muser', skills: [{ ...skillOf('muse'), bidsSeeInput: true }] },
    { muse: () => 'done', onBid },
  );
  const requester = await thin({ name: 'patron' });

  await requester.call('formCoalition', { goal: 'Muse', parts: { one: { skill: 'muse', input: '' } } });
  expect(refusals).toEqual([expect.stringContaining('Add `within`')]);
  expect(listWarnings(requester)).toEqual([expect.stringContaining('Set `bidsSeeInput`')]);
  await expect(requester.call('call', { skill: 'muse' })).rejects.toThrow(
    /`input`: it is missing.*reference\/thin.md/,
  );
});

test('a requester checks, thinks in its check, hears of parts, and rates; the worker learns of the refusal', async () => {
  await thin(
    { name: 'writer', skills: [skillOf('write')] },
    { write: (_, { frame }) => frame.work.refusal ?? 'short' },
  );
  const editor = await thin(
    { name: 'editor' },
    {
      async check({ result }, context) {
        await context.call('think');
        context.spent = { tokens: 3 };
        if (result === 'short') throw new Error('longer');
        return true;
      },
    },
  );

  const parts = { a: { skill: 'write', input: '' } };
  const team = await editor.call(
    'formCoalition',
    { goal: 'Write', parts, check: true, onPart: true },
    { id: 'team' },
  );
  expect(team).toMatchObject({
    results: { a: expect.stringContaining('longer') },
    usage: { calls: 2, tokens: 6 },
  });
  expect(listCalls(editor.client, 'onPart')).toMatchObject([
    { request: 'team', value: { key: 'a', worker: 'writer' } },
  ]);
  await editor.call('rate', { receipt: team.receipt, verdict: { a: 0.5 } });
});

test('a vote with a record has weights, and its rating changes them', async () => {
  await thin({ name: 'wise' }, { onBallot: () => 'yes' });
  await thin({ name: 'rash' }, { onBallot: () => 'no' });
  const { call } = await thin({ name: 'chair' });
  const decide = () =>
    call('decide', { question: 'Rain?', options: ['yes', 'no'], voters: ['wise', 'rash'], record: 'rain' });

  for (let round = 0; round < 3; round++) {
    await call('rate', { receipt: (await decide()).receipt, verdict: 'yes' });
  }
  const { weights, outcome } = await decide();
  expect([outcome, weights.wise > weights.rash]).toEqual(['yes', true]);
});

test("under a coalition's budget of one call, one of three bidders thinks, and is billed", async () => {
  let thoughtCount = 0;
  async function onBid(_: unknown, context: HandlerContext) {
    await context.call('think');
    thoughtCount += 1;
    context.spent = { tokens: 10 };
    return 0.9;
  }
  for (const name of ['one', 'two', 'three']) {
    await thin({ name, skills: [skillOf('plan')] }, { plan: () => 'done', onBid });
  }

  const parts = { a: { skill: 'plan', input: '' } };
  const { usage } = await (await thin({ name: 'payer' })).call('formCoalition', {
    goal: 'Plan',
    parts,
    budget: { calls: 1 },
  });
  expect([thoughtCount, usage]).toEqual([1, { calls: 1, tokens: 10, cost: 0, unknown: [] }]);
});

test('a nested call shares the budget and the cancellation of its handler, and frees its place', async () => {
  const inner = await thin(
    { name: 'inner', skills: [skillOf('wait'), skillOf('muse')] },
    { wait: untilCancelled, muse: (_, { call }) => call('think').then(() => call('think')) },
  );
  await thin(
    { name: 'outer', concurrency: 1, skills: [skillOf('pass')] },
    { pass: (skill, { call }) => call('call', { skill, input: '' }) },
  );
  const user = await thin({ name: 'user' });

  const waiting = user.call('call', { skill: 'pass', input: 'wait' }, { id: 'waiting' });
  await until(() => listCalls(inner.client, 'skill').length > 0);
  await expect(
    user.call('call', { skill: 'pass', input: 'muse', budget: { calls: 1 }, onUsage: true }),
  ).rejects.toThrow('budget is used up');
  expect(listCalls(user.client, 'onUsage')).toMatchObject([{ value: { calls: 1 } }]);

  user.client.send({ type: 'call_cancel', id: 'waiting' });
  await expect(waiting).rejects.toMatchObject({ code: 'AMP-1505' });
  await until(() => inner.client.frames.some(({ type }) => type === 'call_cancel'));
});

test('a stream waits for its reader, and ends at the worker when the reader cancels', async () => {
  let sentCount = 0;
  const ended = Promise.withResolvers<void>();
  async function flood(_: unknown, { call }: HandlerContext) {
    try {
      for (;;) await call('emit', { item: `${sentCount++}` });
    } finally {
      ended.resolve();
    }
  }
  await thin({ name: 'source', skills: [{ ...skillOf('flood'), stream: true }] }, { flood });
  const reader = await thin({ name: 'reader' }, { onItem: untilCancelled });

  const reading = reader.call('stream', { skill: 'flood', input: '' }, { id: 'stream' });
  await until(() => sentCount > 16);
  reader.client.send({ type: 'call_cancel', id: 'stream' });
  await expect(reading).rejects.toMatchObject({ code: 'AMP-1505' });
  await ended.promise;
  expect(sentCount).toBeLessThan(20);
});

test('a thin agent calls and submits to a skill with state', async () => {
  const add = defineSkill({
    name: 'add',
    description: 'Counts calls',
    state: { name: 'counts', initial: { n: 0 } },
  });
  await typescript({ name: 'counter', skills: [add.handle((_, _self, { state }) => `${++state.n}`)] });
  const { call } = await thin({ name: 'clerk' });

  expect(await call('submit', { skill: 'add', input: '', key: 'a' })).toBeTypeOf('string');
  expect(await call('call', { skill: 'add', input: '', key: 'a' })).toBe('2');
});

test('a thin agent asks a person', async () => {
  const { approvals } = mesh.nodes[0]!.peer;
  const asking = (await thin({ name: 'careful' })).call('approval', { question: 'May I?', timeoutMs: 500 });

  await until(() => approvals.list().length > 0);
  expect(await asking).toMatchObject({ isApproved: false });
});

test('a thin agent queries the sources', async () => {
  const rows = () => [{ name: 'north' }];
  const tables = { fields: { columns: { name: 'text' }, rows } } as const;
  await typescript({ name: 'farm', skills: [defineSource({ name: 'farm', tables })] });

  const result = await (await thin({ name: 'analyst' })).call('sources.query', {
    sql: 'SELECT name FROM fields',
    whole: true,
  });
  expect(result.rows).toEqual([['north']]);
});

test('an environment keeps its agents apart', async () => {
  await thin(
    { name: 'tester', environment: 'staging', skills: [skillOf('probe')] },
    { probe: () => 'staging' },
  );
  await thin({ name: 'tester', skills: [skillOf('probe')] }, { probe: () => 'default' });

  const { call } = await thin({ name: 'visitor', environment: 'staging' });
  for (let round = 0; round < 4; round++) {
    expect(await call('call', { skill: 'probe', input: '' })).toBe('staging');
  }
});

test('`stop` waits for a running skill, calls `onStop`, replies, and closes with 1000', async () => {
  const finish = Promise.withResolvers<string>();
  const worker = await thin(
    { name: 'leaver', skills: [skillOf('bake')] },
    { bake: () => finish.promise, onStop: () => undefined },
  );
  const baking = (await thin({ name: 'eater' })).call('call', { skill: 'bake', input: '' });
  await until(() => listCalls(worker.client, 'skill').length > 0);

  const stopping = worker.call('stop');
  await worker.call('graph.query');
  finish.resolve('bread');
  expect(await Promise.all([baking, stopping, worker.closed])).toEqual(['bread', undefined, 1000]);
  expect(listCalls(worker.client, 'onStop')).toHaveLength(1);
});

test('a lost socket is a crash: an idempotent call fails over, and another call has an unknown outcome', async () => {
  const skills = [skillOf('read'), { ...skillOf('pay'), readOnly: false }];
  const lost = await thin({ name: 'lost', skills }, { read: untilCancelled, pay: untilCancelled });
  const { call } = await thin({ name: 'client' });
  const calls = ['read', 'pay'].map((skill) => call('call', { skill, input: '' }).catch(({ code }) => code));
  await until(() => listCalls(lost.client, 'skill').length === 2);

  await thin({ name: 'spare', skills }, { read: () => 'spare', pay: () => 'spare' });
  lost.socket.terminate();
  expect(await Promise.all(calls)).toEqual(['spare', 'AMP-1430']);
});

test.each([
  ['lost', 1006, true],
  ['closed with 1000', 1000, false],
])(
  'a part with side effects whose socket is %s (%i) gets the grace of a crash: %s',
  async (_, code, hasGrace) => {
    const skill = `ship${code}`;
    const skills = [{ ...skillOf(skill), readOnly: false }];
    const first = await thin({ name: `first${code}`, skills }, { [skill]: untilCancelled, onBid: () => 0.9 });
    await thin({ name: `second${code}`, skills }, { [skill]: () => 'done', onBid: () => 0.2 });
    const forming = (await thin({ name: `shipper${code}` })).call('formCoalition', {
      goal: 'Ship',
      parts: { a: { skill, input: '' } },
    });
    await until(() => listCalls(first.client, 'skill').length > 0);

    const lostAt = Date.now();
    if (code === 1000) first.socket.close(code);
    else first.socket.terminate();
    expect((await forming).workers.a).toBe(`second${code}`);
    if (hasGrace) expect(Date.now() - lostAt).toBeGreaterThan(15_000);
  },
);

test('an agent keeps its DID and what it has spent when its node restarts', async () => {
  const join = { name: 'thrifty', budget: { tokens: 10, per: 'ever' } };
  const before = await thin(join);
  await before.call('think');
  await before.call('endThought', { spent: { tokens: 10 } });
  await mesh.nodes[0]!.stop();
  expect(await before.closed).toBe(1001);
  await mesh.restart(0);

  const after = await thin({ ...join, resume: before.welcome.resume });
  expect(after.welcome).toEqual(before.welcome);
  await expect(after.call('think')).rejects.toMatchObject({ code: 'AMP-2102' });
});
