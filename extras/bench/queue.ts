/**
 * `bench queue`: no-op tasks, added in batches and run by twenty workers. One node is compared with BullMQ on one Redis,
 * and then the same loads run on NATS. Everything fsyncs.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Agent } from '../../client.ts';
import { findNatsVersion, spawnNats } from '../../node/local/spawn-nats.ts';
import { queueLimits } from '../../protocol/queue/requests.ts';
import { buildCommand } from '../../scripts/build-command.ts';
import { openBullmq } from './queue-bullmq.ts';
import { withQueueMesh, workerCount } from './queue-mesh.ts';
import { measureOnNats } from './queue-nats.ts';
import { compare, loads, type QueueBenchInit, type Run } from './queue-rounds.ts';
import { atLeast, atMost, type BenchGoal, type BenchReport, describeMachine, skippedGoal } from './report.ts';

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
      await measureOnNats(run, nats).finally(nats.stop);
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
