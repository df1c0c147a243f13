/** Thin agents on a real node that fragment their frames, write NaN or null, freeze, or have no threads. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import * as z from 'zod';
import { defineSkill, type RunningAgent } from '../../../client.ts';
import type { HandlerContext } from './thin-client.ts';
import { createThinMesh } from './thin-mesh.ts';

const { mesh, thin, typescript, stopAgents } = createThinMesh();
let user: RunningAgent;
beforeAll(async () => {
  await mesh.start();
  user = await typescript({ name: 'user' });
});
afterAll(async () => {
  await stopAgents();
  await mesh.stop();
});

const about = (name: string) => ({ name, description: `Can ${name} an order`, readOnly: true });
const never = () => new Promise<never>(() => undefined);

test.for([1, 1_016, 4_096])(
  'a reply in fragments of %i bytes arrives, and one that is too long fails only its call',
  async (piece) => {
    const skill = about(`print${piece}`);
    function reply(length: string, { frame }: HandlerContext): Promise<never> {
      const text = JSON.stringify({ type: 'call_reply', id: frame.id, value: 'a'.repeat(Number(length)) });
      for (let at = 0; at < text.length; at += piece) {
        socket.send(text.slice(at, at + piece), { fin: at + piece >= text.length });
      }
      return never();
    }
    const { socket } = await thin({ name: skill.name, skills: [skill] }, { [skill.name]: reply });

    if (piece > 1) {
      await expect(user.call(defineSkill(skill), '270000')).rejects.toMatchObject({ code: 'AMP-1407' });
    }
    expect(await user.call(defineSkill(skill), '70000')).toBe('a'.repeat(70_000));
  },
);

test('a reply with NaN fails its call and frees its place, and the same word in a text is data', async () => {
  function average(mean: string, { frame }: HandlerContext): Promise<never> {
    socket.send(`{"type": "call_reply", "id": "${frame.id}", "value": {"mean": ${mean}}}`);
    return never();
  }
  const skills = [{ ...about('average'), output: { type: 'object' } }];
  const { socket } = await thin({ name: 'stats', concurrency: 1, skills }, { average });
  const skill = defineSkill({ ...about('average'), output: z.looseObject({}) });

  for (const word of ['NaN', '-Infinity']) {
    await expect(user.call(skill, word)).rejects.toMatchObject({ code: 'AMP-1407' });
  }
  expect(await user.call(skill, '"NaN"')).toEqual({ mean: 'NaN' });
});

test('null is absent in a bid, a budget, a part and a declared skill, and stays in an input', async () => {
  const skill = { ...about('probe'), input: { type: 'object' }, output: { type: 'object' } };
  const onBid = () => ({ confidence: 0.9, timeMs: null, price: null });
  await thin({ name: 'scout', skills: [skill] }, { onBid, probe: (input) => input });
  const { call } = await thin({ name: 'caller', budget: { calls: 9, cost: null } });
  const input = { depth: null, budget: { calls: null } };

  const parts = { input: { skill: { ...skill, stream: null }, input, key: null } };
  const team = await call('formCoalition', { goal: 'Survey', parts, budget: { calls: 5, tokens: null } });
  expect(team.results).toEqual({ input });
});

test.concurrent('read-only calls leave a frozen replica, which serves again after it thaws', async () => {
  const read = defineSkill(about('read'));
  const awake = await typescript({ name: 'awake', skills: [read.handle(() => sleep(100, 'awake'))] });
  const { socket } = await thin({ name: 'sleeper', skills: [about('read')] }, { read: () => 'sleeper' });
  await user.call(read, '', { to: 'sleeper' });

  // A socket that is not read stands for a frozen process. The node probes after a second of silence.
  socket.pause();
  await sleep(2_000);
  const results = await Promise.all(Array.from({ length: 20 }, () => user.call(read, '')));
  expect(new Set(results)).toEqual(new Set(['awake']));

  socket.resume();
  await awake.stop();
  expect(await user.call(read, '')).toBe('sleeper');
});

test.concurrent('a call runs once at an agent that reads nothing while its handler runs for 12 s', async () => {
  const skill = about('ponder');
  let runCount = 0;
  async function join(name: string): Promise<void> {
    async function ponder(input: string): Promise<string> {
      if (input === 'quick') return 'done';
      runCount += 1;
      socket.pause();
      await sleep(12_000);
      socket.resume();
      return 'done';
    }
    const { socket } = await thin({ name, skills: [skill] }, { ponder });
  }
  await Promise.all([join('left'), join('right')]);
  await Promise.all(Array.from({ length: 8 }, () => user.call(defineSkill(skill), 'quick')));

  expect(await user.call(defineSkill(skill), 'slow')).toBe('done');
  expect(runCount).toBe(1);
});
