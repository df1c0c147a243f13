/**
 * `bench queue`: no-op tasks, added in batches and run by twenty workers. One node is compared with BullMQ on one Redis,
 * and nodes on three NATS servers with a plain JetStream work queue on the same servers. Everything fsyncs. On NATS it
 * also measures how the CPU time of the busiest node falls with more nodes, and the memory of a large backlog.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { medianOf } from '../../analysis/statistics.ts';
import type { Agent } from '../../client/index.ts';
import { makeId } from '../../client/make-id.ts';
import { QueueLink } from '../../client/queue/index.ts';
import { findNatsVersion, type NatsCluster, spawnNats } from '../../node/local/spawn-nats.ts';
import { queueLimits } from '../../protocol/queue/requests.ts';
import { buildCommand } from '../../scripts/build-command.ts';
import { openBullmq, type QueueLoad } from './queue-bullmq.ts';
import { measureJetStreamMs } from './queue-jetstream.ts';
import { createPartitions, measureMeshMs, type QueueMesh, withQueueMesh, workerCount } from './queue-mesh.ts';
import {
  atLeast,
  atMost,
  type BenchGoal,
  type BenchReport,
  describeMachine,
  readCpuMs,
  skippedGoal,
} from './report.ts';

/** Tasks that each worker holds at once, the same on both sides, and how many tasks are timed with it. */
const loads = [
  { concurrency: 25, taskCount: 10_000, ratioMin: 0.8 },
  { concurrency: 1, taskCount: 3_000, ratioMin: 0.6 },
] as const;
/** The busiest node's CPU time per task, as a share of that with one node. */
const clusters = [
  { nodeCount: 1, shareMax: 1 },
  { nodeCount: 2, shareMax: 0.65 },
  { nodeCount: 4, shareMax: 0.4 },
] as const;
/** For each node and round, so that every node's code is equally warm. */
const cpuTaskCount = 10_000;
const natsRatioMin = 0.4;
const nodeMegabytesMax = 512;

export interface QueueBenchInit {
  readonly taskShare?: number;
  readonly roundCount?: number;
  /** The open tasks for the measurement of memory on four nodes. */
  readonly backlogCount?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

interface Run extends Required<QueueBenchInit> {
  readonly folder: string;
  readonly command: string;
  readonly figures: Record<string, number>;
  readonly goals: BenchGoal[];
}

export async function runQueueBench(init: QueueBenchInit = {}): Promise<BenchReport> {
  const { taskShare = 1, roundCount = 3, backlogCount = queueLimits.openMax * taskShare, progress } = init;
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-queue-'));
  try {
    const command = await buildCommand(join(folder, 'package'));
    const run: Run = {
      folder,
      command,
      taskShare,
      roundCount,
      backlogCount,
      progress,
      figures: {},
      goals: [],
    };
    await measureOneNode(run);
    if ((await findNatsVersion()) === undefined)
      run.goals.push(skippedGoal('on NATS', 'measured', 'needs nats-server'));
    else {
      const nats = await spawnNats(join(folder, 'servers'));
      await measureClusters(run, nats).finally(nats.stop);
    }
    return { bench: 'queue', machine: describeMachine(), figures: run.figures, goals: run.goals };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function measureOneNode(run: Run): Promise<void> {
  const { folder, figures, goals } = run;
  const bullmq = await openBullmq(folder);
  run.progress?.('One node against BullMQ');
  await withQueueMesh({ ...run, folder: join(folder, 'raft'), nodeCount: 1, flags: [] }, async (mesh) => {
    for (const { ratioMin, ...load } of loads) {
      const at = load.concurrency;
      const name = `one node against BullMQ, ${at} at once in each worker`;
      const { rate, cpuMicros, baseline } = await compare(run, mesh, load, bullmq?.measureMs);
      Object.assign(figures, { [`tasksPerSecondAt${at}`]: rate, [`cpuMicrosPerTaskAt${at}`]: cpuMicros });
      if (baseline === undefined)
        goals.push(skippedGoal(name, `>= ${ratioMin}`, 'needs redis-server, bullmq and ioredis'));
      else {
        Object.assign(figures, {
          [`bullmqPerSecondAt${at}`]: baseline.rate,
          [`ratioAt${at}`]: baseline.ratio,
        });
        goals.push(atLeast(name, baseline.ratio, ratioMin));
      }
    }
    goals.push(...(await measureOrder(mesh.agents)));
    figures.largestNodeMiB = mesh.nodes[0]!.residentBytes() / 2 ** 20;
  }).finally(() => bullmq?.stop());
}

async function measureClusters(run: Run, nats: NatsCluster): Promise<void> {
  const { figures, goals } = run;
  // A server that acknowledges before it syncs is no fair comparison with Redis, so its results get other names.
  const prefix = nats.isSynced ? 'nats' : 'unsyncedNats';
  const title = `NATS ${nats.version}`;
  for (const { nodeCount, shareMax } of clusters) {
    run.progress?.(`Serving nodes on NATS: ${nodeCount}`);
    const flags = ['--work-store', `${nats.url}/mesh${nodeCount}`];
    await withQueueMesh(
      { ...run, folder: join(run.folder, `nats${nodeCount}`), nodeCount, flags },
      async (mesh) => {
        for (const load of nodeCount === 1 ? loads : []) {
          const at = load.concurrency;
          const { rate, baseline } = await compare(
            run,
            mesh,
            load,
            (one) => measureJetStreamMs(nats.url, one),
            1,
          );
          figures[`${prefix}TasksPerSecondAt${at}`] = rate;
          figures[`${prefix}WorkQueuePerSecondAt${at}`] = baseline!.rate;
          figures[`${prefix}RatioAt${at}`] = baseline!.ratio;
          goals.push(
            atLeast(
              `${title}: against a plain work queue, ${at} at once in each worker`,
              baseline!.ratio,
              natsRatioMin,
            ),
          );
        }
        const load = { concurrency: 25, taskCount: cpuTaskCount * nodeCount };
        const serverMs = readCpuMs(nats.pids);
        const { rate, cpuMicros, taskCount } = await compare(run, mesh, load, undefined, nodeCount);
        figures[`${prefix}TasksPerSecondOn${nodeCount}`] = rate;
        figures[`${prefix}BusiestCpuMicrosPerTaskOn${nodeCount}`] = cpuMicros;
        figures[`${prefix}ServersCpuMicrosPerTaskOn${nodeCount}`] =
          ((readCpuMs(nats.pids) - serverMs) * 1_000) / taskCount;
        const name = `${title}: CPU time per task of the busiest of ${nodeCount} nodes ÷ that of one node`;
        const first = figures[`${prefix}BusiestCpuMicrosPerTaskOn1`]!;
        if (nodeCount > 1)
          goals.push(
            first > 0
              ? atMost(name, cpuMicros / first, shareMax)
              : skippedGoal(name, `<= ${shareMax}`, 'needs Linux'),
          );
        if (nodeCount < clusters.at(-1)!.nodeCount) return;
        const peakBytes = await measureBacklogBytes(run, mesh);
        goals.push(
          atMost(
            `${title}: peak memory of any of ${nodeCount} nodes at ${run.backlogCount} open tasks, MB`,
            peakBytes / 1e6,
            nodeMegabytesMax,
          ),
        );
      },
    );
  }
}

/** Alternates between the mesh and the baseline. The first round warms both up, and does not count. */
async function compare(
  { taskShare, roundCount, progress }: Run,
  mesh: QueueMesh,
  { concurrency, taskCount: fullCount }: { readonly concurrency: number; readonly taskCount: number },
  measureBaselineMs: ((load: QueueLoad) => Promise<number>) | undefined,
  partitions = 0,
) {
  const taskCount = Math.ceil(fullCount * taskShare);
  const values = Array.from({ length: taskCount }, (_, at) => ({ file: `picture-${at}.png` }));
  const load = { name: `bench-${concurrency}-${fullCount}`, concurrency, workerCount, values };
  const rounds: { rate: number; cpuMicros: number; other: number }[] = [];
  if (partitions > 0) await createPartitions(mesh, load.name, partitions);
  for (let round = 0; round <= roundCount; round++) {
    const readAll = () => mesh.nodes.map(({ pid }) => readCpuMs([pid]));
    const before = readAll();
    const rate = (taskCount * 1_000) / (await measureMeshMs(mesh, load));
    // Nodes write their rows up to a second after they have answered.
    await sleep(1_200 * Math.min(1, 10 * taskShare));
    const cpuMicros = (Math.max(...readAll().map((ms, at) => ms - before[at]!)) * 1_000) / taskCount;
    const other = (taskCount * 1_000) / ((await measureBaselineMs?.(load)) ?? Number.NaN);
    const baseline = measureBaselineMs === undefined ? '' : `, baseline ${Math.round(other)}/s`;
    progress?.(
      `${concurrency} at once: ${Math.round(rate)}/s${baseline}, ${Math.round(cpuMicros)} µs of CPU per task`,
    );
    if (round > 0) rounds.push({ rate, cpuMicros, other });
  }
  const median = (read: (round: (typeof rounds)[number]) => number) => medianOf(rounds.map(read));
  return {
    taskCount: taskCount * (roundCount + 1),
    rate: median(({ rate }) => rate),
    cpuMicros: median(({ cpuMicros }) => cpuMicros),
    baseline: measureBaselineMs && {
      rate: median(({ other }) => other),
      ratio: median(({ rate, other }) => rate / other),
    },
  };
}

/** Fills one queue, kills a node, and waits until the others serve all tasks. Returns the highest memory of a node. */
export async function measureBacklogBytes(
  { backlogCount, figures, progress }: Pick<Run, 'backlogCount' | 'figures' | 'progress'>,
  mesh: QueueMesh,
): Promise<number> {
  const { nodes, agents } = mesh;
  let [peakBytes, count] = [0, 0];
  const sampling = setInterval(() => {
    peakBytes = Math.max(
      peakBytes,
      ...nodes.filter((node) => node.isAlive).map((node) => node.residentBytes()),
    );
  }, 100);
  try {
    await createPartitions(mesh, 'backlog', nodes.length);
    // Whole requests, because checking each task in this process would take a quarter of the time.
    const fill = async (agent: Agent) => {
      while (count < backlogCount) {
        const length = Math.min(queueLimits.batchMax, backlogCount - count);
        const tasks = Array.from({ length }, () => ({
          id: makeId(),
          value: { file: `picture-${count++}.png` },
        }));
        if (count % 250_000 === 0)
          progress?.(`Open tasks: ${count}, peak memory: ${Math.round(peakBytes / 1e6)} MB`);
        await new QueueLink(agent, 'backlog', { timeoutMs: 600_000 }).call('add', { tasks });
      }
    };
    await Promise.all(agents.slice(0, nodes.length).map(fill));
    progress?.(`Killing a node, peak memory: ${Math.round(peakBytes / 1e6)} MB`);
    const killedAtMs = performance.now();
    await nodes.at(-1)!.kill();
    const { waiting } = await agents[0]!.queue('backlog', { timeoutMs: 600_000 }).stats();
    figures.takeoverOfBacklogMs = performance.now() - killedAtMs;
    if (waiting !== backlogCount)
      throw new Error(`${backlogCount} tasks were added, but ${waiting} are waiting.`);
    return peakBytes;
  } finally {
    clearInterval(sampling);
  }
}

/**
 * Measures fairness among three producers, one with ten times the backlog of the others, then the wait of an urgent
 * task.
 */
async function measureOrder(agents: readonly Agent[]): Promise<readonly BenchGoal[]> {
  const [taskMs, countedTasks] = [500, 200];
  const queues = agents.map((agent) => agent.queue<number | 'urgent'>('order'));
  const backlogs = [3_000, 300, 300];
  for (const [asker, count] of backlogs.entries()) await queues[asker]!.addAll(Array(count).fill(asker));
  const [counted, urgent] = [Promise.withResolvers<void>(), Promise.withResolvers<number>()];
  const begun: unknown[] = [];
  // Workers begin at different moments, as they do outside a benchmark.
  const workers = await Promise.all(
    queues.map(async (queue, at) => {
      await sleep((at * taskMs) / workerCount);
      return queue.serve(({ value }) => {
        if (value === 'urgent') urgent.resolve(performance.now());
        if (begun.push(value) === countedTasks) counted.resolve();
        return sleep(taskMs);
      });
    }),
  );
  await counted.promise;
  const shares = backlogs.map((_, asker) => begun.filter((one) => one === asker).length);
  const addedAtMs = performance.now();
  await queues[0]!.add('urgent', { priority: 1 });
  const waitedMs = (await urgent.promise) - addedAtMs;
  await Promise.all(workers.map((worker) => worker.stop()));
  return [
    atMost('wait of an urgent task added last, in lengths of a task', waitedMs / taskMs, 1),
    atMost(
      'tasks started for the most served producer ÷ the least served, at equal priority',
      Math.max(...shares) / Math.min(...shares),
      1.1,
    ),
  ];
}
