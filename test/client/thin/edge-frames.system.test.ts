/** Thin agents that send fragments, `null` or `NaN`, or that pause. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { createThinMesh } from './thin-mesh.ts';

const { mesh, thin, stopAgents } = createThinMesh();
beforeAll(() => mesh.start());
afterEach(stopAgents);
afterAll(() => mesh.stop());

const skillOf = (name: string, more: object = {}) => ({ name, description: `Can ${name} a text`, ...more });

/** A worker that returns its input, and a caller. */
async function startPair(name: string, more: object = {}) {
  const skill = skillOf(name, more);
  const worker = await thin({ name: `${name}-worker`, skills: [skill] }, { [name]: (input) => input });
  const caller = await thin({ name: `${name}-caller` });
  return { skill, worker, caller };
}

test('texts with NaN and Infinity pass unchanged', async () => {
  const { caller } = await startPair('quote');
  const input = 'NaN, "x": NaN, [Infinity] \\": -Infinity} \\';

  expect(await caller.call('call', { skill: 'quote', input })).toBe(input);
});

test('a frame with a bare NaN does not fail another call whose id it quotes', async () => {
  const released = Promise.withResolvers<string>();
  const started = Promise.withResolvers<string>();
  const worker = await thin(
    { name: 'waiter', skills: [skillOf('wait')] },
    {
      wait(_, { frame }) {
        started.resolve(frame.id);
        return released.promise;
      },
    },
  );
  const caller = await thin({ name: 'wait-caller' });

  const reply = caller.call('call', { skill: 'wait', input: '' });
  const id = JSON.stringify(await started.promise);
  worker.socket.send(
    `{"value":{"type":"call_reply","id":${id},"x":NaN},"type":"call","method":"find","id":${id}}`,
  );
  await worker.call('traces.sense', { prefix: 'none' });
  released.resolve('done');
  expect(await reply).toBe('done');
});

test('a character may be split between two fragments, with a ping between them', async () => {
  const { caller } = await startPair('spell');
  const frame = { type: 'call', id: 'split', method: 'call', value: { skill: 'spell', input: 'Grüße' } };
  const bytes = Buffer.from(JSON.stringify(frame));
  const middle = bytes.indexOf('ü') + 1;

  caller.socket.send(bytes.subarray(0, middle), { binary: false, fin: false });
  caller.socket.ping();
  caller.socket.send(bytes.subarray(middle), { binary: false, fin: true });
  await expect.poll(() => caller.client.frames.find(({ id }) => id === 'split')?.value).toBe('Grüße');
});

test('fragments of more than 1 MiB in all close the socket', async () => {
  const { socket, closed } = await thin({ name: 'flooder' });

  for (let count = 0; count < 20; count++) socket.send(' '.repeat(65_536), { fin: false });
  expect(await closed).toBe(1009);
});

test('null stays data in the schemas, inputs and results of declared skills and parts', async () => {
  const properties = { none: { const: null }, some: { enum: ['a', null] }, any: { default: null } };
  const schema = { type: 'object', properties, required: ['none', 'some', 'any'] };
  const { skill, caller } = await startPair('mirror', { input: schema, output: schema });
  const input = { none: null, some: null, any: { budget: null, parts: [null], skill: { name: null } } };

  expect(await caller.call('call', { skill, input })).toEqual(input);
  const team = await caller.call('formCoalition', { goal: 'Mirror', parts: { input: { skill, input } } });
  expect(team.results).toEqual({ input });
  await expect(caller.call('call', { skill, input: { ...input, none: 1 } })).rejects.toThrow();
});

test('a bid of null stays out', async () => {
  const skills = [skillOf('sort')];
  await thin({ name: 'unwilling', skills }, { onBid: () => null, sort: () => 'unwilling' });
  await thin({ name: 'modest', skills }, { onBid: () => 0.1, sort: () => 'modest' });
  const caller = await thin({ name: 'sort-caller' });

  const team = await caller.call('formCoalition', {
    goal: 'Sort',
    parts: { one: { skill: 'sort', input: '' } },
  });
  expect(team.results.one).toBe('modest');
});

test('the only worker gets a call that came while it did not read its socket for seven seconds', async () => {
  const { worker, caller } = await startPair('block');

  worker.socket.pause();
  const reply = caller.call('call', { skill: 'block', input: 'hello' });
  await sleep(7_000);
  worker.socket.resume();
  expect(await reply).toBe('hello');
});
