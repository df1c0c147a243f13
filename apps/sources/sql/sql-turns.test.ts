import { expect, onTestFinished, test, vi } from 'vitest';
import { longMs, SqlTurns, sliceMs } from './sql-turns.ts';

/** Runs orders that arrive together, each a query with its duration, and returns when each has ended. */
async function simulate(orders: readonly (readonly [string, number])[]) {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const turns = new SqlTurns();
  let runningCount = 0;
  let peakCount = 0;

  async function run(query: string, ms: number, wasDisplaced = false): Promise<number> {
    const { displaced, leave } = await turns.enter(query, wasDisplaced, new AbortController().signal);
    runningCount += 1;
    peakCount = Math.max(peakCount, runningCount);
    await new Promise((resolve) => {
      setTimeout(resolve, ms);
      displaced.addEventListener('abort', resolve);
    });
    runningCount -= 1;
    leave();
    return displaced.aborted ? run(query, ms, true) : Date.now();
  }

  const ends = Promise.all(orders.map(([query, ms]) => run(query, ms)));
  await vi.runAllTimersAsync();
  return { ends: await ends, peakCount };
}

const long = (query: string) => [query, 70_000] as const;
const short = (query: string) => [query, 100] as const;

test('short queries, and the orders of one long query, use one process', async () => {
  expect(await simulate([short('a'), short('b'), long('c'), long('c')])).toEqual({
    ends: [100, 200, 70_200, 140_200],
    peakCount: 1,
  });
});

test('a short query passes a long one that has an order for each source', async () => {
  const { ends } = await simulate([long('a'), long('a'), long('a'), short('b')]);
  expect(ends).toEqual([70_000, 140_000, 210_000, longMs + 100]);
});

test('each further long query delays a short one by one slice, and all end', async () => {
  const { ends, peakCount } = await simulate([long('a'), long('b'), long('b'), long('c'), short('d')]);
  expect([ends[0], ends.at(-1), peakCount]).toEqual([70_000, longMs + 2 * sliceMs + 100, 2]);
});
