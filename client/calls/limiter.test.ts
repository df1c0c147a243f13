/** The places of a worker, and the wait that its bids state. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Limiter, type PlaceRequest } from './limiter.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const pass = (ms = 0) => vi.advanceTimersByTimeAsync(ms);
const enter = (limiter: Limiter, signal = new AbortController().signal) => limiter.enter(Infinity, signal);

async function work(limiter: Limiter, ms: number, isCancelled = false): Promise<Limiter> {
  const cancel = new AbortController();
  const place = await enter(limiter, cancel.signal);
  await pass(ms);
  if (isCancelled) cancel.abort();
  place.leave();
  return limiter;
}

function reserve(
  limiter: Limiter,
  {
    share = 1,
    timeMs,
    ...more
  }: Partial<PlaceRequest> & { share?: number; timeMs?: number | undefined } = {},
) {
  const request = { deadlineAt: Infinity, signal: new AbortController().signal, queueMax: 9, ...more };
  const ticket = { state: 'waiting', drop: (): void => undefined };
  limiter.reserve(request, { share, timeMs }).then(
    ({ drop }) => Object.assign(ticket, { state: 'held', drop }),
    (error) => Object.assign(ticket, { state: error.kind ?? 'cancelled' }),
  );
  return ticket;
}

test('a worker tells its places, its usual time, and how long ago its last task began', async () => {
  const limiter = await work(new Limiter(3), 500);
  await pass(200);
  expect(limiter.describe()).toEqual({ placeCount: 3, freeCount: 3, waitMs: 0, usualMs: 500, idleMs: 700 });
});

test.each([
  [500, false, 900],
  [500, true, 1_000],
  [2_000, true, 1_200],
])(
  'after a task of 1 s, one of %i ms (cancelled: %s) makes the usual time %i ms',
  async (ms, isCancelled, usualMs) => {
    const limiter = await work(await work(new Limiter(1), 1_000), ms, isCancelled);
    await enter(limiter);
    expect(limiter.describe()).toMatchObject({ usualMs, waitMs: usualMs, freeCount: 0 });
  },
);

test.each([
  [undefined, 300, 1_000],
  [undefined, 4_000, 4_000],
  [5_000, 2_000, 3_000],
  [5_000, 7_000, 2_000],
])(
  'work with the promise %s that has run %i ms is expected to take %i ms more',
  async (timeMs, ranMs, waitMs) => {
    const limiter = new Limiter(1);
    const { signal } = new AbortController();
    const reservation = await limiter.reserve(
      { deadlineAt: Infinity, signal, queueMax: 0 },
      { share: 1, timeMs },
    );
    await pass(100);
    reservation.use(signal);
    reservation.drop();
    await pass(ranMs);
    expect(limiter.describe()).toMatchObject({ waitMs, freeCount: 0 });
  },
);

test('queued work adds its time by its share, spread over the places, until it is cancelled', async () => {
  const limiter = new Limiter(2);
  const cancel = new AbortController();
  reserve(limiter);
  reserve(limiter);
  const tickets = [undefined, 8_000].map((timeMs) =>
    reserve(limiter, { share: 0.5, timeMs, signal: cancel.signal }),
  );
  expect(limiter.describe().waitMs).toBe((1_000 + 500 + 4_000) / 2);

  cancel.abort();
  await pass();
  expect(limiter.describe().waitMs).toBe(500);
  expect(tickets.map(({ state }) => state)).toEqual(['cancelled', 'cancelled']);
});

test('a dropped place goes once to the oldest ticket, and a full queue refuses', async () => {
  const limiter = new Limiter(1);
  const cancelled = reserve(limiter, { signal: AbortSignal.abort() });
  const [first, ...others] = Array.from({ length: 4 }, () => reserve(limiter, { queueMax: 2 }));
  await pass();
  first!.drop();
  first!.drop();
  await pass();
  expect([cancelled, ...others].map(({ state }) => state)).toEqual([
    'cancelled',
    'held',
    'waiting',
    'overloaded',
  ]);
  expect(limiter.describe().waitMs).toBe(2_000);
});

test.each([
  [3_340, undefined, 'waiting'],
  [3_330, undefined, 'overloaded'],
  [2_340, 100, 'waiting'],
])(
  'behind a wait of 2 s, a task of 1 s with %i ms left and the promise %s is %s',
  async (leftMs, timeMs, state) => {
    const limiter = await work(new Limiter(2), 1_000);
    for (const ahead of [{}, {}, {}, { timeMs: 2_000 }]) reserve(limiter, ahead);
    const ticket = reserve(limiter, { deadlineAt: Date.now() + leftMs, timeMs });
    await pass();
    expect(ticket.state).toBe(state);
  },
);

test.each([
  [8_500, ['held']],
  [8_501, ['overloaded']],
  [8_000, ['held', 'waiting']],
  [8_001, ['overloaded', 'held']],
])(
  'the margin applies only while others wait: after %i of 10,000 ms, the tickets are %j',
  async (waitMs, states) => {
    const limiter = await work(new Limiter(1), 1_000);
    const first = reserve(limiter);
    const tickets = states.map(() => reserve(limiter, { deadlineAt: Date.now() + 10_000, margin: 1.5 }));
    await pass(waitMs);
    first.drop();
    await pass();
    expect(tickets.map(({ state }) => state)).toEqual(states);
  },
);

test('a handler lends its place while it waits, and gets it back before the queue', async () => {
  const limiter = new Limiter(1);
  const place = await enter(limiter);
  const borrower = reserve(limiter);
  const next = reserve(limiter);
  await pass(100);

  const resumed = vi.fn();
  void place.freeDuring(async () => undefined).then(resumed);
  await pass(700);
  expect(resumed).not.toHaveBeenCalled();

  borrower.drop();
  await pass(200);
  expect(resumed).toHaveBeenCalled();
  expect([next.state, limiter.describe().waitMs]).toEqual(['waiting', 2_000]);

  place.leave();
  await pass();
  expect(limiter.describe()).toMatchObject({ usualMs: 1_000, waitMs: 300, freeCount: 0 });
});

test('a wait that outlasts its handler takes no place', async () => {
  const limiter = new Limiter(1);
  const place = await enter(limiter);
  await place.freeDuring(async () => place.leave());
  expect(limiter.describe().freeCount).toBe(1);
});
