/** The pacer against models of rate-limited providers, in virtual time. The floor is what the limit itself takes. */
import { expect, test } from 'vitest';
import { Pacer } from './pacer.ts';

/** Returns 0 for an accepted call, and otherwise the ms until it would be accepted. */
type Limit = (now: number) => number;

const limits: Readonly<Record<string, (count: number, periodMs: number) => Limit>> = {
  'a fixed window'(count, periodMs) {
    let endsAt = 0;
    let usedCount = 0;
    return (now) => {
      if (now >= endsAt) usedCount = 0;
      if (now >= endsAt) endsAt = now + periodMs;
      return ++usedCount > count ? endsAt - now : 0;
    };
  },
  'a sliding window'(count, periodMs) {
    const times: number[] = [];
    return (now) => {
      while (times[0]! <= now - periodMs) times.shift();
      if (times.length >= count) return times[0]! + periodMs - now;
      times.push(now);
      return 0;
    };
  },
  'a token bucket'(count, periodMs) {
    let left = count;
    let filledAt = 0;
    return (now) => {
      left = Math.min(count, left + ((now - filledAt) * count) / periodMs);
      filledAt = now;
      if (left < 1) return ((1 - left) * periodMs) / count;
      left -= 1;
      return 0;
    };
  },
};

const slotCount = 16;
const answerMs = 500;
const refusalMs = 40;
const stepMs = 5;

/** Makes calls until so many are answered. Returns when the last one began, and the refusals. */
function run(pacer: Pacer, limit: Limit, total: number, statesPause: boolean, startAt = 0) {
  let running: { readonly endsAt: number; readonly onEnd?: (now: number) => void }[] = [];
  let acceptedCount = 0;
  let refusedCount = 0;

  for (let now = startAt; ; now += stepMs) {
    for (const { endsAt, onEnd } of running) if (endsAt <= now) onEnd?.(now);
    running = running.filter(({ endsAt }) => endsAt > now);

    while (running.length < slotCount && now >= pacer.nextAt) {
      const onRefused = pacer.start(now);
      // A request reaches the provider after up to 10 ms.
      const waitMs = limit(now + ((now * 7919) % 11));
      if (waitMs === 0 && ++acceptedCount === total) return { ms: now - startAt, refusedCount };

      const statedMs = statesPause ? Math.ceil(waitMs / 1_000) * 1_000 : undefined;
      refusedCount += Math.sign(waitMs);
      running.push(
        waitMs === 0
          ? { endsAt: now + answerMs }
          : { endsAt: now + refusalMs, onEnd: (at) => onRefused(at, statedMs) },
      );
    }
  }
}

const cases = Object.keys(limits).flatMap((kind) =>
  [true, false].map((statesPause) => ({ kind, statesPause })),
);

test.each(cases)(
  '2,000 calls at six a second take at most 1.15 times the floor, with few refusals: $kind, retry-after $statesPause',
  ({ kind, statesPause }) => {
    const { ms, refusedCount } = run(new Pacer(), limits[kind]!(6, 1_000), 2_000, statesPause);
    expect(ms / ((2_000 / 6 - 1) * 1_000)).toBeLessThanOrEqual(1.15);
    expect(refusedCount / 2_000).toBeLessThanOrEqual(0.05);
  },
);

test('a server that refuses nothing is not slowed', () => {
  const { ms } = run(new Pacer(), () => 0, 10 * slotCount, true);
  expect(ms).toBe(9 * answerMs);
});

test('a limit that is lifted is forgotten', () => {
  const pacer = new Pacer();
  const { ms: limitedMs } = run(pacer, limits['a fixed window']!(6, 1_000), 300, true);
  const { ms } = run(pacer, () => 0, 4_000, true, limitedMs);

  // At six a second they would take 667 s, and without any space 125 s.
  expect(ms).toBeLessThan(250_000);
});

test('without retry-after, the pause doubles up to eight seconds while the server accepts nothing', () => {
  const pacer = new Pacer();
  const pauses = Array.from({ length: 7 }, () => {
    const now = pacer.nextAt;
    pacer.start(now)(now, undefined);
    return pacer.pausedUntil - now;
  });
  expect(pauses).toEqual([250, 500, 1_000, 2_000, 4_000, 8_000, 8_000]);
});
