/** Large runs through kills. `SHARDS_COUNT` sets the inputs of the one without an LLM. */
import { expect, test } from 'vitest';
import { runThroughKills, type Sample } from './run-through-kills.ts';

/** Unlike the console, this does not wait for the test runner. */
const print = (value: object) => process.stdout.write(`${JSON.stringify(value)}\n`);

/** The median of each size, because a process's memory rises and falls with its garbage. */
function findUsualSizes(samples: readonly Sample[]): Record<string, number> {
  const sizes = samples.flatMap(({ memory, disks }) => [
    ...Object.entries(memory).map(([name, size]) => ({ name: `memory of ${name}`, size })),
    ...disks.map((size, at) => ({ name: `disk of ${at}`, size })),
  ]);

  const medians = [...Map.groupBy(sizes, ({ name }) => name)].map(([name, group]) => {
    const sorted = group.flatMap(({ size }) => size ?? []).sort((a, b) => a - b);
    return [name, sorted[Math.floor(sorted.length / 2)]];
  });
  return Object.fromEntries(medians);
}

test('two million inputs are each in the folder once, and memory and disks stay level', async () => {
  const count = Number(process.env.SHARDS_COUNT ?? 2_000_000);
  // A kill frees a process's memory, so all come before the first of the samples that are compared.
  const { samples, seconds } = await runThroughKills(
    { skill: 'double', count, shardSize: 10_000, concurrency: 1_000, killsEndAt: 0.1 },
    print,
  );

  const early = findUsualSizes(
    samples.filter(({ doneCount }) => doneCount > 0.15 * count && doneCount < 0.35 * count),
  );
  const late = findUsualSizes(samples.filter(({ doneCount }) => doneCount > 0.8 * count));
  print({ count, seconds, early, late });

  // Five processes and three disks.
  expect(Object.keys(early)).toHaveLength(8);
  for (const [name, size] of Object.entries(early)) expect.soft(late[name], name).toBeLessThan(1.3 * size);
}, 21_600_000);

test('20,000 inputs with an LLM keep their budget, and a killed handler’s calls are in the bill', async () => {
  const { billedCount, seconds } = await runThroughKills(
    { skill: 'ponder', count: 20_000, shardSize: 1_000, concurrency: 256 },
    print,
  );
  print({ billedCount, seconds });
  expect(billedCount).toBeGreaterThan(20_000);
}, 3_600_000);
