/** Seeded arrivals for scarce workers, and central dispatchers that serve them without any delay for messages. */
import { readFileSync } from 'node:fs';
import { createRandom } from '../../../sim/clock/random.ts';

export interface LoadInit {
  readonly seed: number;
  /** The arriving work as a share of the capacity. */
  readonly load: number;
  readonly jobCount: number;
  readonly partCount?: number;
  /** So many jobs arrive together. */
  readonly burst?: number;
  /** Sizes lie within half of the mean. By default, they are exponential. */
  readonly isEven?: boolean;
  readonly timeoutMs?: number;
  /** A CSV file of times, input tokens and output tokens. The seed chooses a section. */
  readonly trace?: string;
}

export interface Job {
  readonly atMs: number;
  /** The time of each part at the speed 1. */
  readonly sizes: readonly number[];
}

export interface Workload {
  readonly jobs: readonly Job[];
  readonly timeoutMs: number;
}

/** The time of each job, or `undefined` if it failed. */
export type Times = readonly (number | undefined)[];

export const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);
export const range = <Item>(length: number, make: (at: number) => Item) =>
  Array.from({ length }, (_, at) => make(at));

/** Ten workers with one place each. The first is four times as fast as the last. */
export const speeds = range(10, (at) => 4 ** (0.5 - at / 9));
export const meanSizeMs = 5_000;

export function makeWorkload(init: LoadInit): Workload {
  const drawn = init.trace === undefined ? drawJobs(init) : readTrace(init.trace, init);
  const sizes = drawn.flatMap((job) => job.sizes);
  const totalMs = meanSizeMs * sizes.length;
  const scale = totalMs / sum(sizes);
  const stretch = totalMs / (init.load * sum(speeds)) / sum(drawn.map(({ gap }) => gap));

  let atMs = -drawn[0]!.gap * stretch;
  const jobs = drawn.map((job) => {
    atMs += job.gap * stretch;
    return { atMs: Math.round(atMs), sizes: job.sizes.map((size) => Math.ceil(size * scale)) };
  });
  return { jobs, timeoutMs: init.timeoutMs ?? 60_000 };
}

function drawJobs({ seed, jobCount, partCount = 1, burst = 1, isEven }: LoadInit) {
  const next = createRandom(seed);
  const exponential = () => -Math.log(1 - next());
  return range(jobCount, (at) => ({
    gap: at % burst === 0 ? exponential() : 0,
    sizes: range(partCount, () => (isEven ? 0.5 + next() : exponential())),
  }));
}

/** Reading a token is taken to cost a hundredth of writing one. */
function readTrace(path: string, { seed, jobCount }: LoadInit) {
  const lines = readFileSync(path, 'utf8').trim().split(/\r?\n/).slice(1);
  const first = (seed * jobCount) % (lines.length - jobCount);
  const rows = lines.slice(first, first + jobCount + 1).map((line) => line.split(','));
  return rows.slice(1).map(([time, input, output], at) => ({
    gap: Date.parse(time!) - Date.parse(rows[at]![0]!),
    sizes: [Number(input) / 100 + Number(output)],
  }));
}

/**
 * `queue` knows every worker's speed and state. It gives each part to the fastest free worker, and drops a job that has
 * waited for three quarters of its time. `clairvoyant` also knows how long every part will take. It chooses the
 * earliest finish, and refuses what would be late.
 */
export function dispatch(kind: 'queue' | 'clairvoyant', { jobs, timeoutMs }: Workload): Times {
  let freeAt = speeds.map(() => 0);

  return jobs.map(({ atMs, sizes }) => {
    const planned = [...freeAt];
    let tookMs = 0;

    for (const size of sizes) {
      const starts = planned.map((time) => Math.max(0, time - atMs));
      const ends = starts.map((start, at) => start + size / speeds[at]!);
      const costs = kind === 'queue' ? starts : ends;
      const worker = costs.indexOf(Math.min(...costs));
      if (costs[worker]! > (kind === 'queue' ? 0.75 : 1) * timeoutMs) return undefined;

      planned[worker] = atMs + Math.min(timeoutMs, ends[worker]!);
      tookMs = Math.max(tookMs, ends[worker]!);
    }
    freeAt = planned;
    return tookMs > timeoutMs ? undefined : tookMs;
  });
}

export function summarize(times: Times) {
  const done = times.filter((time) => time !== undefined);
  return { failedCount: times.length - done.length, meanMs: sum(done) / done.length };
}

/** The work of the jobs that succeed during the last two thirds of the arrivals, as a share of the capacity. */
export function findGoodput({ jobs }: Workload, times: Times): number {
  const untilMs = jobs.at(-1)!.atMs;
  const counted = jobs.filter(({ atMs }, at) => {
    const endMs = atMs + (times[at] ?? Infinity);
    return endMs > untilMs / 3 && endMs <= untilMs;
  });
  return sum(counted.flatMap(({ sizes }) => sizes)) / ((2 / 3) * untilMs * sum(speeds));
}
