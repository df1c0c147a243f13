/** The workloads of the benchmark `pool`. Every router gets the same dialogues and the same GPUs. */
import { createRandom, hashPair } from '../../../sim/clock/random.ts';

/** Sizes are means, in tokens. */
export interface Job {
  /** The number of different system prompts for 16 servers. A larger pool has as many more, unless `isFixed`. */
  readonly openings: number;
  readonly isFixed?: boolean;
  readonly opening: number;
  readonly turns: number;
  readonly asked: number;
  readonly written: number;
  /** The time of a tool call between two turns. */
  readonly pauseMs: number;
}

export const jobs = {
  agents: { openings: 64, opening: 4_000, turns: 10, asked: 900, written: 150, pauseMs: 1_000 },
  documents: { openings: 400, opening: 8_000, turns: 1, asked: 200, written: 150, pauseMs: 0 },
  dialogues: { openings: 2, isFixed: true, opening: 200, turns: 4, asked: 300, written: 480, pauseMs: 0 },
  // Nothing was tuned on this one.
  reviews: { openings: 16, opening: 2_000, turns: 3, asked: 1_500, written: 400, pauseMs: 300 },
} as const satisfies Record<string, Job>;

export interface Trial {
  readonly job: Job;
  readonly serverCount: number;
  /** Every second GPU is half as fast, and has half the memory. */
  readonly isUnequal: boolean;
  readonly seed: number;
  readonly seconds: number;
}

export interface Turn {
  readonly asked: number;
  readonly written: number;
  /** Before the turn. */
  readonly pauseMs: number;
}

export function planDialogue({ job, serverCount, seed }: Trial, id: number) {
  const random = createRandom(hashPair(seed, id, 0));
  const around = (mean: number) => Math.round(mean * (0.25 + 1.5 * random()));
  const openingCount = job.isFixed ? job.openings : (job.openings * serverCount) / 16;

  const turns = Array.from(
    { length: job.turns > 1 ? around(job.turns) : 1 },
    (_, at): Turn => ({
      asked: around(job.asked),
      written: around(job.written),
      pauseMs: at === 0 ? 0 : -job.pauseMs * Math.log(1 - random()),
    }),
  );
  return { opening: Math.floor(random() * openingCount), turns };
}

/** An estimate for a model of 8B parameters on an H100. */
export function describeGpu({ isUnequal }: Trial, at: number) {
  const speed = isUnequal && at % 2 === 1 ? 0.5 : 1;
  return {
    slots: 256,
    tokensPerSecond: 160 * speed,
    promptTokensPerSecond: 25_000 * speed,
    cacheTokens: 450_000 * speed,
    streamIntervalMs: 60_000,
  };
}

/** The mean of the tokens that one GPU has written in each second, without the time in which the pool fills. */
export function findSteadyRate(rates: readonly number[]): number {
  const steady = rates.slice(rates.length / 2);
  return steady.reduce((sum, rate) => sum + rate, 0) / steady.length;
}
