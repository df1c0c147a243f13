import { RandomStream } from '../../../sim/clock/random.ts';
import type { ReplicatedFigure, Replication } from './replication.ts';

const bins = 100_000;
/** The share of workers with at least this many tasks, according to the paper's fluid limit. */
const published = { 1: 0.7616, 2: 0.2295, 3: 0.0089 } as const;

/** Replicates the power of two choices: each task goes to the less loaded of two random workers. */
export const twoChoices: Replication = {
  id: 'two-choices',
  title: 'Giving each task to the less loaded of two random workers evens out the load',
  citation:
    'Azar, Broder, Karlin and Upfal 1999; Mitzenmacher 2001, The power of two choices in randomized load balancing',
  mechanism:
    'n tasks arrive one after another; each task goes to the least loaded of d random workers; loads are counted at the end',
  inputs: { workers: bins, tasks: bins, d: '1 and 2' },
  confirmed:
    'The load shares solve ds_i/dt = s_(i−1)^2 − s_i^2 at t = 1, and a test integrates this equation. The bound for the busiest worker is taken from citations.',
  seedCount: 20,
  figures: [
    ...([1, 2, 3] as const).map(
      (load): ReplicatedFigure => ({
        name: `atLeast${load}`,
        about: `share of workers with at least ${load} tasks, d = 2`,
        band: { low: published[load] - 0.00005, high: published[load] + 0.00005 },
        why: `${published[load]}, to the digits printed`,
        halfWidthMax: 0.002,
      }),
    ),
    {
      name: 'fullestOfTwo',
      about: 'tasks of the busiest worker, with d = 2 choices',
      band: {
        low: Math.log(Math.log(bins)) / Math.log(2) - 1,
        high: Math.log(Math.log(bins)) / Math.log(2) + 1,
      },
      why: 'ln ln n / ln 2 + O(1), where the constant is assumed to be between −1 and 1',
    },
    {
      name: 'fullestOfOne',
      about: 'tasks of the busiest worker, with d = 1 choice',
      band: {
        low: Math.log(bins) / Math.log(Math.log(bins)),
        high: 3 * (Math.log(bins) / Math.log(Math.log(bins))),
      },
      why: '(1 + o(1)) ln n / ln ln n, which is approached from above at this size; 3 ln n / ln ln n is an upper bound with high probability',
    },
  ],
  measure(seed) {
    const one = place(1, RandomStream.fromSeed(seed).split('choices', 1));
    const two = place(2, RandomStream.fromSeed(seed).split('choices', 2));
    const atLeast = (load: number) => two.filter((held) => held >= load).length / bins;
    return {
      atLeast1: atLeast(1),
      atLeast2: atLeast(2),
      atLeast3: atLeast(3),
      fullestOfTwo: two.reduce((most, held) => Math.max(most, held), 0),
      fullestOfOne: one.reduce((most, held) => Math.max(most, held), 0),
    };
  },
};

function place(choices: number, random: RandomStream): Uint16Array {
  const loads = new Uint16Array(bins);
  for (let task = 0; task < bins; task++) {
    let best = random.below(bins);
    for (let i = 1; i < choices; i++) {
      const other = random.below(bins);
      if (loads[other]! < loads[best]!) best = other;
    }
    loads[best]!++;
  }
  return loads;
}
