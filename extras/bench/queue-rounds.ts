/** The settings of one `bench queue`, its loads, and the timed rounds that both stores use. */
import { setTimeout as sleep } from 'node:timers/promises';
import { medianOf } from '../../analysis/statistics.ts';
import type { QueueLoad } from './queue-bullmq.ts';
import { createPartitions, measureMeshMs, type QueueMesh, workerCount } from './queue-mesh.ts';
import { type BenchGoal, readCpuMs } from './report.ts';

export interface QueueBenchInit {
  readonly taskShare?: number;
  readonly roundCount?: number;
  /** The open tasks for the measurement of memory on four nodes. */
  readonly backlogCount?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

export interface Run extends Required<QueueBenchInit> {
  readonly folder: string;
  readonly command: string;
  readonly figures: Record<string, number>;
  readonly goals: BenchGoal[];
}

/** Tasks that each worker holds at once, the same on both sides, and how many tasks are timed with it. */
interface LoadSize {
  readonly concurrency: number;
  readonly taskCount: number;
}

export const loads = [
  { concurrency: 25, taskCount: 10_000, ratioMin: 0.8 },
  { concurrency: 1, taskCount: 3_000, ratioMin: 0.6 },
] as const;

export function createLoad({ taskShare }: Run, { concurrency, taskCount }: LoadSize): QueueLoad {
  const length = Math.ceil(taskCount * taskShare);
  const values = Array.from({ length }, (_, at) => ({ file: `picture-${at}.png` }));
  return { name: `bench-${concurrency}-${taskCount}`, concurrency, workerCount, values };
}

/** Returns tasks per second, and the CPU time per task of the busiest node. */
export async function measureRound({ taskShare }: Run, mesh: QueueMesh, load: QueueLoad) {
  const readAll = () => mesh.nodes.map(({ pid }) => readCpuMs([pid]));
  const before = readAll();
  const rate = (load.values.length * 1_000) / (await measureMeshMs(mesh, load));
  // Nodes write their rows up to a second after they have answered.
  await sleep(1_200 * Math.min(1, 10 * taskShare));
  const busiestMs = Math.max(...readAll().map((ms, at) => ms - before[at]!));
  return { rate, cpuMicros: (busiestMs * 1_000) / load.values.length };
}

/** Alternates between the mesh and the baseline. The first round warms both up, and does not count. */
export async function compare(
  run: Run,
  mesh: QueueMesh,
  size: LoadSize,
  measureBaselineMs: ((load: QueueLoad) => Promise<number>) | undefined,
  partitions = 0,
) {
  const load = createLoad(run, size);
  const rounds: { rate: number; cpuMicros: number; other: number }[] = [];
  if (partitions > 0) await createPartitions(mesh, load.name, partitions);
  for (let round = 0; round <= run.roundCount; round++) {
    const { rate, cpuMicros } = await measureRound(run, mesh, load);
    const other = (load.values.length * 1_000) / ((await measureBaselineMs?.(load)) ?? Number.NaN);
    const baseline = measureBaselineMs === undefined ? '' : `, baseline ${Math.round(other)}/s`;
    run.progress?.(
      `${size.concurrency} at once: ${Math.round(rate)}/s${baseline}, ${Math.round(cpuMicros)} µs of CPU per task`,
    );
    if (round > 0) rounds.push({ rate, cpuMicros, other });
  }
  const median = (read: (round: (typeof rounds)[number]) => number) => medianOf(rounds.map(read));
  return {
    rate: median(({ rate }) => rate),
    cpuMicros: median(({ cpuMicros }) => cpuMicros),
    baseline: measureBaselineMs && {
      rate: median(({ other }) => other),
      ratio: median(({ rate, other }) => rate / other),
    },
  };
}
