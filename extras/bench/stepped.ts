/** The stepped mode against stepped Mesa on six models: CPU time, and whether the results agree. */
import { studentTails } from '../../analysis/distributions.ts';
import { describe, differenceOf } from '../../analysis/intervals.ts';
import { meanOf } from '../../analysis/statistics.ts';
import { AmpError } from '../../protocol/errors.ts';
import {
  atLeast,
  atMost,
  type BenchGoal,
  type BenchReport,
  describeMachine,
  round,
  skippedGoal,
} from './report.ts';
import { type MesaRun, runMesa, runSwarm, type SwarmRun } from './swarm-process.ts';

interface SteppedBenchInit {
  readonly size?: string | undefined;
  readonly part?: string | undefined;
  readonly progress?: ((line: string) => void) | undefined;
}

interface Model {
  /** The name of our scenario file. */
  readonly file: string;
  parameters(peers: number): Record<string, number>;
  /** A changed rule that the comparison must detect. */
  readonly planted: Record<string, number>;
  /** The number of seeds with 10,000 agents. */
  readonly largeSeeds: number;
}

/** The spaces keep their density at every size. */
const models: Readonly<Record<string, Model>> = {
  'naming-game': {
    file: 'naming-game-steps',
    parameters: () => ({}),
    planted: { agreement: 0.7 },
    largeSeeds: 3,
  },
  'double-bridge': {
    file: 'double-bridge-steps',
    // With an exponent of 2, every run would end with all ants on one branch, which leaves nothing to compare.
    parameters: () => ({ steps: 200, exponent: 1.2 }),
    planted: { exponent: 1.3 },
    largeSeeds: 5,
  },
  schelling: {
    file: 'schelling',
    parameters: (peers) => ({ steps: 50, side: Math.ceil(Math.sqrt(peers / 0.8)) }),
    planted: { homophily: 0.35 },
    largeSeeds: 3,
  },
  boids: {
    file: 'boids',
    parameters: (peers) => ({ steps: 10, side: Math.round(Math.sqrt(40 * peers)) }),
    planted: { match: 0.07 },
    largeSeeds: 1,
  },
  'wolf-sheep': {
    file: 'wolf-sheep',
    parameters: (peers) => ({
      steps: 100,
      side: Math.round(Math.sqrt(3.6 * peers)),
      sheep: 0.9 * peers,
      wolves: 0.1 * peers,
    }),
    planted: { regrowth: 20 },
    largeSeeds: 1,
  },
  sugarscape: {
    file: 'sugarscape',
    parameters: (peers) => ({ steps: 100, side: Math.round(Math.sqrt(10 * peers)) }),
    planted: { growth: 0.25 },
    largeSeeds: 1,
  },
};

/** 5 % over all models together (Bonferroni). */
const significance = 0.05 / Object.keys(models).length;

export async function runSteppedBench({ size, part, progress }: SteppedBenchInit): Promise<BenchReport> {
  const isTiny = size === 'tiny';
  const figures: Record<string, number> = {};
  const goals: BenchGoal[] = [];
  const chosen = part?.split(',') ?? Object.keys(models);
  const unknown = chosen.find((name) => !Object.hasOwn(models, name));
  if (unknown !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `There is no part "${unknown}". There are ${Object.keys(models).join(', ')}.`,
    );
  }
  // A run of chosen models is a quick one: 20 seeds, and only the smaller size.
  const seedCount = part === undefined ? 30 : 20;
  for (const [study, model] of Object.entries(models).filter(([name]) => chosen.includes(name))) {
    const fullSizes = part ? [1_000] : [1_000, 10_000];
    for (const peers of isTiny ? [10] : fullSizes) {
      const fullSeeds = peers === 1_000 ? seedCount : model.largeSeeds;
      const seeds = isTiny ? 2 : fullSeeds;
      const parameters = model.parameters(peers);
      const name = `${study}, ${peers} agents`;
      const record = (figure: string, value: number) => {
        figures[`${study}.${peers}.${figure}`] = round(value);
        return round(value);
      };
      const runOurs = (changed = {}) =>
        runSwarm({
          study: model.file,
          peers,
          seeds,
          parameters: { ...parameters, ...changed },
        });
      progress?.(`${name}, ${seeds} seeds`);
      // The speed of a shared machine changes within seconds, so our runs are timed before and after those of Mesa.
      const ours = await runOurs();
      const mesa = await runMesa({ study, peers, seeds, parameters });
      const seconds = mesa === undefined ? ours.seconds : meanOf([ours.seconds, (await runOurs()).seconds]);
      record('msPerRun', (1_000 * seconds) / seeds);
      record('result', meanOf(ours.results));
      const speed = `${name}: times as fast as Mesa`;
      if (mesa === undefined) {
        goals.push(skippedGoal(speed, '>= 5', 'Mesa is not installed'));
        continue;
      }
      record('mesaMsPerRun', (1_000 * mesa.seconds) / seeds);
      record('mesaResult', meanOf(mesa.results));
      goals.push(atLeast(`${speed} ${mesa.version}`, round(mesa.seconds / seconds), 5));
      if (peers === 10_000) continue;
      const planted = await runOurs(model.planted);
      record('plantedResult', meanOf(planted.results));
      goals.push(
        atLeast(`${name}: p of the difference from Mesa`, testDifference(mesa, ours), significance),
        atMost(`${name}: p with a planted change`, testDifference(mesa, planted), significance),
      );
    }
  }
  return { bench: 'stepped', machine: describeMachine(), figures, goals: isTiny ? [] : goals };
}

/** The p-value of a t-test paired by seed, as in `ampmesh sim compare`. */
function testDifference(mesa: MesaRun, ours: SwarmRun): number {
  const { mean, deviation, count } = describe(
    mesa.results.map((result, at) => differenceOf([result, ours.results[at]!])),
  );
  return mean === 0 ? 1 : round(studentTails(mean / (deviation / Math.sqrt(count)), count - 1));
}
