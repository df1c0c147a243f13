/** Large runs through kills. `SHARDS_COUNT` sets the inputs of the one without an LLM. */
import { expect, test } from 'vitest';
import { runThroughKills, type Sample } from './run-through-kills.ts';

const print = (value: object) => console.log(JSON.stringify(value));

test('two million inputs are each in the folder once, and memory and disks stay level', async () => {
  const count = Number(process.env.SHARDS_COUNT ?? 2_000_000);
  const { samples, seconds } = await runThroughKills(
    { skill: 'double', count, shardSize: 10_000, concurrency: 1_000 },
    print,
  );
  print({ count, seconds });

  const findPeak = (from: number, to: number, of: (sample: Sample) => readonly (number | undefined)[]) =>
    Math.max(
      ...samples
        .filter(({ doneCount }) => doneCount > from * count && doneCount <= to * count)
        .flatMap(of)
        .map((size) => size ?? 0),
    );
  const sizes = [
    ({ disks }: Sample) => disks,
    ...Object.keys(samples[0]!.memory).map((name) => ({ memory }: Sample) => [memory[name]]),
  ];
  for (const of of sizes) expect(findPeak(0.5, 1, of)).toBeLessThan(1.3 * findPeak(0, 0.5, of));
}, 7_200_000);

test('20,000 inputs with an LLM keep their budget, and a killed handler’s calls are in the bill', async () => {
  const { billedCount, seconds } = await runThroughKills(
    { skill: 'ponder', count: 20_000, shardSize: 1_000, concurrency: 256 },
    print,
  );
  print({ billedCount, seconds });
  expect(billedCount).toBeGreaterThan(20_000);
}, 3_600_000);
