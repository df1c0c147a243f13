/** Callers take turns at a worker's places. `python/tests/test_turns.py` replays the same table. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { Limiter } from '../../../client/calls/limiter.ts';
import { sleep } from '../../../client/internal.ts';
import table from '../../../python/tests/shared_cases/turns.json' with { type: 'json' };

test.each(table.cases)('$name', async ({ queue, arrivals, ...expected }) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const limiter = new Limiter(1);
  const { signal } = new AbortController();
  const started: string[] = [];
  const refused: string[] = [];

  async function work(name: string): Promise<void> {
    const request = {
      deadlineAt: name.endsWith('!') ? Date.now() + 4_000 : Infinity,
      queueMax: queue,
      signal,
    };
    const [reserved] = await Promise.allSettled([
      limiter.reserve(request, { share: 1, borrowers: [name[0]!] }),
    ]);
    if (reserved.status === 'rejected') return void refused.push(name);

    const place = reserved.value.use(signal);
    started.push(name);
    await sleep(1_000, signal);
    place.leave();
  }

  void work('measured');
  await vi.runAllTimersAsync();
  for (const name of ['holder', ...arrivals.split(' ')]) {
    void work(name);
    await vi.advanceTimersByTimeAsync(0);
  }
  await vi.runAllTimersAsync();

  expect(started.slice(2).join(' ')).toBe(expected.started);
  expect(refused.join(' ')).toBe(expected.refused);
});
