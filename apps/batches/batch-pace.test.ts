import { expect, test } from 'vitest';
import { advancePace, type BatchPace, listRates } from './batch-pace.ts';

test.each([20, 97, 5_000, 86_400])(
  'after %i s, each step has the inputs that were done by its end',
  (seconds) => {
    // No runner reports during the middle third.
    const isPaused = (second: number) => second > seconds / 3 && second < (2 * seconds) / 3;
    const doneBy = [0];
    let pace: BatchPace = advancePace(undefined, 0, 0);

    for (let second = 1; second <= seconds; second++) {
      doneBy.push(doneBy.at(-1)! + (isPaused(second) ? 0 : 100 + (second % 7)));
      if (!isPaused(second)) pace = advancePace(pace, doneBy.at(-1)!, 1_000 * second);
    }

    const { doneCounts, stepMs } = pace;
    expect(doneCounts).toEqual(doneCounts.map((_, at) => doneBy[Math.min(seconds, (at * stepMs) / 1_000)]));
    expect(JSON.stringify(pace).length).toBeLessThan(500);

    const rates = listRates(pace).map(({ perSecond }) => perSecond);
    expect(Math.min(...rates)).toBe(0);
    expect(rates.at(-1)).toBeGreaterThanOrEqual(100);
    expect(Math.max(...rates)).toBeLessThanOrEqual(106);
  },
);
