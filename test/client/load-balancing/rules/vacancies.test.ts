/** The places that an idle replica offers, as `docs/reference/calls.md` describes them. */
import { expect, test } from 'vitest';
import type { IncomingCall } from '../../../../client/calls/index.ts';
import { Vacancies } from '../../../../client/calls/vacancies.ts';
import { WorkTracker } from '../../../../client/work-tracker.ts';
import { observe, pass, useFakeTime } from '../../../harness/fake-time.ts';

useFakeTime();

function open(freeCount: number) {
  const state = { freeCount, isFailing: false, isRetiring: false };
  const vacancies = new Vacancies({
    terms: 'v1',
    describe: () => ({ freeCount: state.freeCount, queuedCount: 2, waitMs: 0, usualMs: 30 }),
    isFailing: () => state.isFailing,
    isRetiring: () => state.isRetiring,
  });

  async function ask(from: string, more = {}) {
    const value = { count: 1, waitedMs: 0, terms: 'v1', ...more };
    const reply = observe(vacancies.answer({ from, value } as IncomingCall));
    await pass();
    return reply;
  }
  return { state, vacancies, ask };
}

test.each(['isFailing', 'isRetiring'] as const)('a replica takes no work while %s holds', async (flag) => {
  const { state, ask } = open(1);
  state[flag] = true;
  expect(await ask('a')).toMatchObject({ error: { kind: 'overloaded' } });

  state[flag] = false;
  expect(await ask('a')).toMatchObject({ value: { count: 1 } });
});

test('a stop refuses the open requests at once, and all later ones', async () => {
  const { vacancies, ask } = open(0);
  const earlier = await ask('a');
  vacancies.drain();

  for (const reply of [earlier, await ask('b')]) expect(reply.error).toMatchObject({ kind: 'overloaded' });
});

test.each(['v2', undefined])('a replica with the terms %s gets no offer', async (terms) => {
  expect(await open(1).ask('a', { terms })).toMatchObject({ error: { kind: 'invalid' } });
});

test('a busy replica answers after 0.7 s, with its queue and its usual time', async () => {
  const reply = await open(0).ask('a');
  await pass(699);
  expect(reply).toEqual({});

  await pass(1);
  expect(reply.value).toEqual({ count: 0, queuedCount: 2, usualMs: 30 });
});

test.each([
  { limit: 'one place at first', started: 0, free: 8, count: 8, offered: 1 },
  { limit: 'as many places as it has started calls', started: 4, free: 8, count: 8, offered: 4 },
  { limit: 'its free places', started: 9, free: 3, count: 8, offered: 3 },
  { limit: 'the wanted places', started: 9, free: 8, count: 2, offered: 2 },
  { limit: '64 places', started: 99, free: 99, count: 99, offered: 64 },
])('a replica offers at most $limit', async ({ started, free, count, offered }) => {
  const { vacancies, ask } = open(free);
  for (let at = 0; at < started; at++) vacancies.noteStart();
  expect(await ask('a', { count })).toMatchObject({ value: { count: offered } });
});

test('a freed place goes to the work that has waited longest', async () => {
  const { state, vacancies, ask } = open(0);
  const replies = [await ask('a', { waitedMs: 10 }), await ask('b', { waitedMs: 900 })];
  state.freeCount = 1;
  vacancies.noteFree();

  await pass();
  expect(replies.map(({ value }) => value?.count)).toEqual([undefined, 1]);
});

test.each([
  [499, undefined],
  [500, 1],
])('%i ms after an unused offer, the next offer has the count %s', async (ms, count) => {
  const { ask } = open(1);
  await ask('a');
  await pass(ms);
  expect((await ask('b')).value?.count).toBe(count);
});

test('only its receiver can return an offer, which then goes to the next request', async () => {
  const { ask } = open(1);
  await ask('a');
  const next = await ask('b');
  await ask('c', { count: 0 });
  expect(next).toEqual({});

  await ask('a', { count: 0 });
  expect(next.value?.count).toBe(1);
});

test('the next offer waits until moved work has had time to fail', async () => {
  const { vacancies, ask } = open(4);
  await ask('a');
  const next = await ask('b');
  vacancies.noteStart();
  await pass(49);
  expect(next).toEqual({});

  await pass(1);
  expect(next.value?.count).toBe(1);
});

test('a skill counts as failing until its next success, for at most ten minutes', async () => {
  const work = new WorkTracker('worker');
  work.begin('skill', 'saw').fail(new Error('blunt'));
  work.begin('skill', 'saw').done();
  expect(work.isFailing('saw')).toBe(false);

  work.begin('skill', 'saw').fail(new Error('blunt'));
  await pass(599_999);
  expect([work.isFailing('saw'), work.isFailing('drill')]).toEqual([true, false]);

  await pass(1);
  expect(work.isFailing('saw')).toBe(false);
});
