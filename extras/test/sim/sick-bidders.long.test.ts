/** Prints the study in "Sick workers" of docs/benchmarks.md. */
import { expect, test } from 'vitest';
import { readFirstSeed } from '../../../test/tiers.ts';
import { type Design, runSickBidders } from './sick-bidders.ts';

const mesh: Design = { health: 'own', reputation: 'shared', hasBids: true };
const designs = {
  mesh,
  'no health': { ...mesh, health: 'off' },
  'no shared reputation': { ...mesh, reputation: 'own' },
  'no bids': { ...mesh, hasBids: false },
  dispatcher: { ...mesh, health: 'shared' },
} satisfies Record<string, Design>;
const firstSeed = readFirstSeed(201);
const seeds = Array.from({ length: 10 }, (_, at) => firstSeed + at);

/** The mean, and half of its 95 % interval for ten values. */
function summarise(values: readonly number[]): string {
  const mean = values.reduce((sum, value) => sum + value) / values.length;
  const variance = values.reduce((sum, value) => sum + (value - mean) ** 2, 0) / (values.length - 1);
  return `${mean.toFixed(2)} ± ${(2.262 * Math.sqrt(variance / values.length)).toFixed(2)}`;
}

test.each(Object.entries(designs))('%s fails less often than a random choice', (name, design) => {
  const runs = seeds.map((seed) => runSickBidders(design, seed));
  const figures = (['failedPercent', 'slowPercent', 'meanSeconds'] as const).map((key) =>
    summarise(runs.map((run) => run[key])),
  );
  console.log(`| ${name} | ${figures.join(' | ')} |`);

  // Four bidders never succeed, two half of the time, and the others in 95 % of the tasks.
  const randomPercent = (100 * (4 + 2 * 0.5 + 34 * 0.05)) / 40;
  for (const { failedPercent } of runs) expect(failedPercent).toBeLessThan(randomPercent);
});
