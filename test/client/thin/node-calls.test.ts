/** A thin agent's calls to its node, with a stand-in for `self`. */
import { setImmediate as settle } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { type RunningAgent, readScope } from '../../../client/define/index.ts';
import { AgentCalls } from '../../../client/thin/agent-calls.ts';
import { NodeCalls } from '../../../client/thin/node-calls.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { Frame } from './thin-client.ts';

function openCalls(self: object) {
  const frames: Frame[] = [];
  const send = (text: string) => frames.push(JSON.parse(text));
  const warn = vi.fn();
  const agentCalls = new AgentCalls(send);
  const calls = new NodeCalls({ started: Promise.resolve(self as RunningAgent), agentCalls, send, warn });
  let count = 0;

  /** Returns `undefined` if the call stays open. The ids count from 0. */
  async function call(method: string, value?: unknown, { within, chars = 0 }: Frame = {}) {
    const id = count++;
    calls.begin({ type: 'call', id, method, value, within }, chars);
    await settle();
    return frames.find((frame) => frame.id === id);
  }

  return { calls, agentCalls, frames, warn, call };
}

const untilCancelled = () =>
  new Promise((_, reject) => {
    const { signal } = readScope()!;
    signal.addEventListener('abort', () => reject(signal.reason));
  });
const topic = { subject: 'db', predicate: 'state' };
const sourceMethods = ['catalogue', 'query', 'grep', 'follow', 'open', 'lookup', 'match', 'changes'];
type Row = [method: string, value: Frame, passed: unknown[]];

test.each<Row>([
  ['find', { text: 'a', count: 2 }, ['a', { count: 2 }]],
  ['call', { description: 'a', input: 'b', timeoutMs: 900 }, ['a', 'b', { timeoutMs: 900 }]],
  ['rate', { receipt: { id: 'a' }, verdict: false }, [{ id: 'a' }, false]],
  ['llm', { prompt: 'a', system: 'b', model: null }, ['a', { system: 'b', signal: expect.any(AbortSignal) }]],
  ['approval', { question: 'a', options: ['b', 'c'] }, ['a', { options: ['b', 'c'] }]],
  ['graph.claim', { text: 'a', ...topic, value: 1 }, ['a', { ...topic, value: 1 }]],
  ['graph.set', { ...topic, value: null, expiresInMs: 5_000 }, ['db', 'state', null, { expiresInMs: 5_000 }]],
  ['graph.get', topic, ['db', 'state', {}]],
  [
    'graph.get',
    { ...topic, waitFor: 'fact', timeoutMs: 9 },
    ['db', 'state', { waitFor: 'fact', timeoutMs: 9 }],
  ],
  ['graph.relate', { kind: 'supports', from: 'a', to: 'b' }, ['supports', 'a', 'b']],
  ['graph.attest', { id: 'a', stance: 'dispute' }, ['a', 'dispute']],
  ['graph.retract', { id: 'a' }, ['a']],
  ['graph.erase', { id: 'a' }, ['a']],
  ['traces.deposit', { location: 'a', amount: 2 }, ['a', { amount: 2 }]],
  ['traces.sense', { prefix: 'a' }, ['a']],
  ['stop', { drainMs: 0 }, [0]],
  ...sourceMethods.map((name): Row => [`sources.${name}`, { text: 'a' }, [{ text: 'a' }]]),
])('%s passes its value to that method of `self`, and returns the result', async (method, value, passed) => {
  const run = vi.fn(async () => 'result');
  const self = method.split('.').reduceRight<object>((inner, name) => ({ [name]: inner }), run);

  expect(await openCalls(self).call(method, value)).toMatchObject({ value: 'result' });
  expect(run.mock.calls).toMatchObject([passed]);
});

test.each([true, false])('a list tells whether it is whole (%s)', async (flag) => {
  const { call } = openCalls({
    graph: { query: async (filter: Frame) => Object.assign([filter], flag && { isCut: true }) },
    broadcast: async (_: string, init: Frame) =>
      Object.assign([init], { missing: ['ann'], isMissingComplete: flag }),
  });

  expect((await call('graph.query', topic))?.value).toEqual({ claims: [topic], isCut: flag });
  expect((await call('broadcast', { text: 'a', waitMs: 900 }))?.value).toEqual({
    offers: [{ waitMs: 900 }],
    missing: ['ann'],
    isMissingComplete: flag,
  });
});

const callbacks = ['onUsage', 'onWaiting', 'onRestart'];

test.each(callbacks)('the option %s makes the node call only that handler', async (method) => {
  const { call, frames } = openCalls({
    async call(_skill: string, _input: string, init: Frame) {
      for (const name of callbacks) init[name]?.(name);
    },
  });
  await call('call', { description: 'a', input: '', [method]: true });

  expect(frames.filter(({ type }) => type === 'call')).toMatchObject([{ method, request: 0, value: method }]);
});

test('a coalition gets its options, and parts of every form', async () => {
  const formCoalition = vi.fn(async (_: Frame) => ({}));
  const skill = { name: 'weigh', description: 'Weighs a parcel' };
  const parts = {
    text: 'Weigh it',
    described: { description: 'Weighs', input: 'a' },
    shown: { skill, input: 'b', bidsSeeInput: true },
    hidden: { skill, input: 'c', bidsSeeInput: false },
  };
  await openCalls({ formCoalition }).call('formCoalition', { goal: 'Ship', attempts: 2, parts });

  const [init] = formCoalition.mock.lastCall!;
  expect(init).toMatchObject({
    goal: 'Ship',
    attempts: 2,
    parts: { text: parts.text, described: parts.described },
  });
  expect(init.parts.shown).toMatchObject({ skill: { name: 'weigh', bidsSeeInput: true }, input: 'b' });
  expect(init.parts.hidden.skill.bidsSeeInput).toBeFalsy();
  expect(init.check).toBeUndefined();
});

test('`call` refuses a skill together with a description', async () => {
  const reply = await openCalls({}).call('call', { skill: 'weigh', description: 'Weighs', input: '' });
  expect(reply?.error.code).toBe('AMP-1502');
});

test('an error keeps its code if its facts are too large to send', async () => {
  const error = new AmpError('AMP-1406', 'Nobody can.', { text: 'x'.repeat(2 ** 20) });
  const reply = await openCalls({ find: () => Promise.reject(error) }).call('find', { text: 'a' });

  expect(reply?.error).toEqual({ code: 'AMP-1406', message: expect.any(String) });
});

test('open calls hold at most 16 MiB, and a cancelled call frees its bytes and its id', async () => {
  const { calls, call, frames } = openCalls({ find: untilCancelled });
  const callLarge = () => call('find', { text: 'a' }, { chars: 9 * 2 ** 20 });
  await callLarge();
  expect((await callLarge())?.error.code).toBe('AMP-1431');
  expect(calls.has(0)).toBe(true);

  calls.cancel(0);
  await settle();
  expect(frames.at(-1)).toMatchObject({ id: 0, error: { code: 'AMP-1505' } });
  expect(calls.has(0)).toBe(false);
  expect(await callLarge()).toBeUndefined();
});

test("a coalition's results count among the held bytes until its reply", async () => {
  const finished = Promise.withResolvers<object>();
  const { call } = openCalls({
    find: async () => 'found',
    async formCoalition({ onPart }: Frame) {
      await onPart({ key: 'text', worker: 'ann', result: 'x'.repeat(2 ** 17) });
      return finished.promise;
    },
  });
  const callLarge = () => call('find', { text: 'a' }, { chars: 2 ** 24 - 2 ** 16 });
  await call('formCoalition', { goal: 'Ship', parts: { text: 'Weigh it' } });
  expect((await callLarge())?.error.code).toBe('AMP-1431');

  finished.resolve({});
  await settle();
  expect(await callLarge()).toMatchObject({ value: 'found' });
});

describe('thoughts', () => {
  function openThinker() {
    const events: unknown[] = [];
    async function think(run: (thought: Frame) => Promise<void>): Promise<void> {
      events.push('began');
      const [end] = await Promise.allSettled([run({ spend: (spent: Frame) => events.push(spent) })]);
      events.push(end.status === 'fulfilled' ? 'ended' : 'failed');
    }
    return { events, ...openCalls({ think }) };
  }

  test('the next `think` and `endThought` each bill the thought before them', async () => {
    const { events, call, warn } = openThinker();
    await call('think');
    await call('think', { spent: { tokens: 1 } });
    await call('endThought', { spent: { cost: 2 } });

    expect(events).toEqual(['began', { tokens: 1 }, 'ended', 'began', { cost: 2 }, 'ended']);
    expect((await call('endThought'))?.error.code).toBe('AMP-1502');
    expect(warn).not.toHaveBeenCalled();
  });

  test.each([
    ['replies', { spent: { tokens: 3 } }, [{ tokens: 3 }, 'ended']],
    ['fails', { spent: { tokens: 3 }, error: { message: 'No.' } }, [{ tokens: 3 }, 'failed']],
    ['is lost', undefined, ['failed']],
  ])('a thought ends when its handler %s, and no other begins', async (_, reply, expected) => {
    const { events, call, agentCalls, frames, warn } = openThinker();
    const running = Promise.allSettled([agentCalls.call({ method: 'onBid' })]);
    await settle();
    const within = frames[0]!.id;
    await call('think', {}, { within });

    if (reply === undefined) agentCalls.close(new Error('Lost.'));
    else agentCalls.find(within)!.reply.resolve(reply);
    await running;

    expect((await call('think', {}, { within }))?.error.code).toBe('AMP-1505');
    expect(events).toEqual(['began', ...expected]);
    expect(warn).not.toHaveBeenCalled();
  });

  test('a thought outside a handler ends with its agent', async () => {
    const { events, call, calls } = openThinker();
    await call('think');
    await calls.close(new Error('Stopped.'));

    expect((await call('think'))?.error.code).toBe('AMP-1502');
    expect(events).toEqual(['began', 'failed']);
  });

  test('`endThought` cancels a thought that still waits for its budget', async () => {
    const { call, frames } = openCalls({ think: untilCancelled });
    expect(await call('think')).toBeUndefined();

    expect(await call('endThought')).toEqual({ type: 'call_reply', id: 1 });
    expect(frames.find(({ id }) => id === 0)?.error.code).toBe('AMP-1505');
  });
});
