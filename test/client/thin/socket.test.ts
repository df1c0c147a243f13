/** How a real node answers a thin agent's joins, repeated ids and early items. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { defineSkill } from '../../../client.ts';
import { openThin } from './join-thin.ts';
import type { Frame, HandlerContext } from './thin-client.ts';
import { createThinMesh } from './thin-mesh.ts';

const { mesh, addressOf, thin, typescript, stopAgents } = createThinMesh();
beforeAll(() => mesh.start());
afterEach(stopAgents);
afterAll(() => mesh.stop());

const skillOf = (name: string) => ({ name, description: `Can ${name} an order`, readOnly: true });
const listFrames = ({ frames }: { frames: Frame[] }, wanted: string) =>
  frames.filter(({ type }) => type === wanted);

test('a join with an own graph but no environment gets an error, and the close code 1008', async () => {
  const { url, token } = addressOf();
  const { client, closed } = await openThin(url);
  client.send({ type: 'join', token, name: 'refused', graph: 'own' });

  expect(await closed).toBe(1008);
  expect(client.frames).toMatchObject([{ type: 'error', code: 'AMP-1502' }]);
});

test('an agent with its own graph writes nothing to the common one', async () => {
  const topic = { subject: 'db', predicate: 'state' };
  const draft = await thin({ name: 'draft', environment: 'staging', graph: 'own' });
  const live = await thin({ name: 'live' });
  await draft.call('graph.set', { ...topic, value: 'down' });

  expect(await draft.call('graph.get', topic)).toMatchObject({ value: 'down' });
  expect(await live.call('graph.get', topic)).toBeUndefined();
});

test('a malformed call gets a reply, but a frame with the id of an open call does not end that call', async () => {
  const { client, call } = await thin({ name: 'sloppy' });
  const open = { type: 'call', id: 'open', method: 'approval', value: { question: 'May I?' } };
  for (const frame of [open, open, { ...open, method: 1 }]) client.send(frame);
  for (const id of [0, 'x'.repeat(64)]) client.send({ type: 'call', id });
  await call('graph.query', {}, { id: 'last' });

  expect(listFrames(client, 'error')).toMatchObject([{ code: 'AMP-1005' }, { code: 'AMP-1005' }]);
  expect(listFrames(client, 'call_reply').map(({ id }) => id)).toEqual([0, 'x'.repeat(64), 'last']);
});

test('`spent` causes a warning only without a `think`', async () => {
  async function muse(input: string, context: HandlerContext): Promise<string> {
    if (input === 'think') await context.call('think');
    context.spent = { tokens: 1 };
    return 'done';
  }
  const worker = await thin({ name: 'muser', skills: [skillOf('muse')] }, { muse });
  const { call } = await thin({ name: 'patron' });

  for (const [warningCount, input] of ['think', 'guess'].entries()) {
    await call('call', { skill: 'muse', input });
    await worker.call('graph.query');
    expect(listFrames(worker.client, 'warning')).toHaveLength(warningCount);
  }
});

test('items that are sent without waiting all arrive, in order', async () => {
  const skill = { ...skillOf('count'), stream: true } as const;
  const items = Array.from({ length: 40 }, (_, at) => `${at}`);
  async function count(_: unknown, { call }: HandlerContext): Promise<void> {
    await Promise.all(items.map((item) => call('emit', { item })));
  }
  await thin({ name: 'counter', skills: [skill] }, { count });
  const reader = await typescript({ name: 'reader' });

  expect(await Array.fromAsync(reader.stream(defineSkill(skill), ''))).toEqual(items);
});

test('lists of items arrive in order and in few frames that fit, also before an error', async () => {
  const items = [...Array.from({ length: 600 }, (_, at) => `${at}`), ...Array(8).fill('é'.repeat(100_000))];
  async function recite(_: unknown, { call }: HandlerContext): Promise<void> {
    await call('emit', { items: items.slice(0, 600) });
    for (const item of items.slice(600)) await call('emit', { item });
    throw new Error('hoarse');
  }
  const batches: string[][] = [];
  await thin({ name: 'reciter', skills: [{ ...skillOf('recite'), stream: true }] }, { recite });
  const { call } = await thin({ name: 'listener' }, { onItems: (batch) => void batches.push(batch) });

  await expect(call('stream', { skill: 'recite', input: '', batch: true })).rejects.toThrow('hoarse');
  expect(batches.flat()).toEqual(items);
  expect(batches.length).toBeLessThan(100);
});

test('the hint about a hidden input comes once, and not if the part chooses that', async () => {
  const skills = [{ ...skillOf('greet'), bidsSeeInput: true }];
  await thin({ name: 'greeter', skills }, { greet: () => 'hello', onBid: () => 0.9 });
  const { client, call } = await thin({ name: 'host' });
  const part = { skill: 'greet', input: '' };

  await call('formCoalition', { goal: 'Greet', parts: { a: { ...part, bidsSeeInput: false } } });
  expect(listFrames(client, 'warning')).toHaveLength(0);

  await call('formCoalition', { goal: 'Greet', parts: { a: part, b: part } });
  expect(listFrames(client, 'warning')).toHaveLength(1);
});
