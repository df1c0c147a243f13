/** One place that two skills share. */
import { expect, test, vi } from 'vitest';
import { Limiter } from '../../../../client/calls/index.ts';
import { observe, pass, useFakeTime } from '../../../harness/fake-time.ts';

useFakeTime();

const forever = () => new Promise<never>(() => undefined);

async function enter(limiter: Limiter, skill: string, timeoutMs = Infinity) {
  const { signal } = new AbortController();
  const request = { deadlineAt: Date.now() + timeoutMs, signal, queueMax: 9 };
  return (await limiter.reserve(request, { share: 1, skill, borrowers: ['reader'] })).use(signal);
}

test('a lent place goes only to another skill, and returns to its lender first', async () => {
  const limiter = new Limiter(1);
  const lender = await enter(limiter, 'saw');
  const same = observe(enter(limiter, 'saw'));
  const other = observe(enter(limiter, 'drill'));
  const wait = observe(lender.lendDuring(async () => 'offers', 'reader'));
  await pass();
  expect([same, wait]).toEqual([{}, {}]);

  other.value!.leave();
  await pass();
  expect([same, wait]).toEqual([{}, { value: 'offers' }]);

  lender.leave();
  await pass();
  expect(same.value).toBeDefined();
});

test('all branches of a handler lend one place, until the handler ends', async () => {
  const limiter = new Limiter(2);
  const countFree = () => ['saw', 'drill'].map((skill) => limiter.describeFor(skill).freeCount);
  const lender = await enter(limiter, 'saw');
  void lender.lendDuring(forever, 'reader');
  void lender.lendDuring(forever, 'reader');
  expect(countFree()).toEqual([1, 1]);

  lender.leave();
  void lender.lendDuring(forever, 'reader');
  expect(countFree()).toEqual([2, 2]);
});

test('a handler does not resume on the place that another handler of its skill has lent', async () => {
  const limiter = new Limiter(1);
  const reply = Promise.withResolvers<string>();
  const wait = observe((await enter(limiter, 'saw')).freeDuring(() => reply.promise));
  const lender = await enter(limiter, 'saw');
  void lender.lendDuring(forever, 'reader');
  reply.resolve('done');
  await pass();
  expect(wait).toEqual({});

  lender.leave();
  await pass();
  expect(wait.value).toBe('done');
});

test('a slow skill causes the refusal of a quick call only if it is queued ahead', async () => {
  const limiter = new Limiter(1);
  for (const [skill, ms] of Object.entries({ slow: 60_000, quick: 100 })) {
    const place = await enter(limiter, skill);
    await pass(ms);
    place.leave();
    expect(limiter.usualMsOf(skill)).toBe(ms);
  }

  await enter(limiter, 'quick');
  const first = observe(enter(limiter, 'quick', 1_000));
  void enter(limiter, 'slow');
  await expect(enter(limiter, 'quick', 1_000)).rejects.toMatchObject({ kind: 'overloaded' });
  expect(first).toEqual({});
  expect(limiter.describeFor('quick')).toMatchObject({ queuedCount: 2, usualMs: 100 });
});

test.each(['starts', 'is cancelled'])(
  'work is no longer movable in the turn in which it %s',
  async (event) => {
    const limiter = new Limiter(1);
    const running = await enter(limiter, 'saw');
    const cancel = new AbortController();
    const onLeft = vi.fn();
    const request = { deadlineAt: Infinity, signal: cancel.signal, queueMax: 9 };
    observe(limiter.reserve(request, { share: 1, onQueued: () => onLeft }));

    if (event === 'starts') running.leave();
    else cancel.abort();
    expect(onLeft).toHaveBeenCalledOnce();
  },
);

test('other replicas learn of a free place only when the own queue is empty', async () => {
  const limiter = new Limiter(1);
  const events: string[] = [];
  limiter.watch({ noteStart: () => events.push('start'), noteFree: () => events.push('free') });

  for (const place of [enter(limiter, 'saw'), enter(limiter, 'saw')]) (await place).leave();
  expect(events).toEqual(['start', 'start', 'free']);
});
