import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HeardPulses, pulseLeaseMs } from './pulses.ts';

test('without heartbeats, open questions end a hundred at a time, until one arrives', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const pulses = new HeardPulses();
  const { signal } = new AbortController();
  let endedCount = 0;
  for (let at = 0; at < 250; at++) {
    void pulses.whileHeard('a', signal, (heard) => once(heard, 'abort').then(() => endedCount++));
  }

  const countAfter = (ms: number) => vi.advanceTimersByTimeAsync(ms).then(() => endedCount);
  expect([await countAfter(pulseLeaseMs - 1), await countAfter(1)]).toEqual([0, 100]);

  await pulses.whileHeard('a', signal, async () => undefined);
  expect([await countAfter(pulseLeaseMs - 1), await countAfter(1_001)]).toEqual([100, 250]);
});
