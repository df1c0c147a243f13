/**
 * `bench queue`: throughput of no-op tasks, added in batches and run by twenty workers, from the first add to the last
 * accepted result. Five nodes that fsync, and five nodes on three NATS servers, are each compared with BullMQ on one
 * Redis that also fsyncs. Then the leader is killed, and the queues are filled to their limit.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { medianOf } from '../../analysis/statistics.ts';
import { type Agent, connectAgent, createAgentKey } from '../../client/index.ts';
import { QueueLink } from '../../client/queue/index.ts';
import { findNatsVersion, spawnNats } from '../../node/local/spawn-nats.ts';
import { type NodeProcess, spawnNode } from '../../node/local/spawn-node.ts';
import { queueLimits } from '../../protocol/queue/requests.ts';
import { buildCommand } from '../../scripts/build-command.ts';
import { openBullmq, type QueueLoad } from './queue-bullmq.ts';
import { atLeast, atMost, type BenchGoal, type BenchReport, describeMachine, skippedGoal } from './report.ts';

const nodeCount = 5;
const workerCount = 20;
/** Tasks that each worker holds at once, the same on both sides, and how many tasks are timed with it. */
const loads = [
  { concurrency: 25, taskCount: 10_000, ratioMin: 0.6 },
  { concurrency: 1, taskCount: 3_000, ratioMin: 0.35 },
] as const;
const leaderBytesMax = 512e6;

interface StoreRun {
  readonly folder: string;
  readonly command: string;
  readonly flags: readonly string[];
  readonly bullmq: Awaited<ReturnType<typeof openBullmq>>;
  readonly taskShare: number;
  readonly roundCount: number;
}

export async function runQueueBench({ taskShare = 1, roundCount = 3 } = {}): Promise<BenchReport> {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-queue-'));
  const bullmq = await openBullmq(folder);
  try {
    const shared = { command: await buildCommand(join(folder, 'package')), bullmq, taskShare, roundCount };
    const { figures, goals } = await measureStore({ ...shared, folder: join(folder, 'raft'), flags: [] });
    if ((await findNatsVersion()) === undefined)
      goals.push(skippedGoal('on NATS', 'measured', 'needs nats-server'));
    else {
      const nats = await spawnNats(join(folder, 'servers'));
      const run = { ...shared, folder: join(folder, 'nats'), flags: ['--work-store', nats.url] };
      const onNats = await measureStore(run).finally(nats.stop);
      // A server that acknowledges before it syncs is no fair rival, so its results get other names and meet no goal.
      const prefix = nats.isSynced ? 'nats' : 'unsyncedNats';
      for (const [name, value] of Object.entries(onNats.figures))
        figures[`${prefix}${name[0]!.toUpperCase()}${name.slice(1)}`] = value;
      goals.push(...onNats.goals.map((goal) => ({ ...goal, name: `NATS ${nats.version}: ${goal.name}` })));
    }
    for (const { concurrency, ratioMin } of loads) {
      const name = `against BullMQ, ${concurrency} at once in each worker`;
      const best = Math.max(figures[`ratioAt${concurrency}`] ?? 0, figures[`natsRatioAt${concurrency}`] ?? 0);
      if (bullmq !== undefined) goals.push(atLeast(name, best, ratioMin));
      else goals.push(skippedGoal(name, `>= ${ratioMin}`, 'needs redis-server, bullmq and ioredis'));
    }
    return { bench: 'queue', machine: describeMachine(), figures, goals };
  } finally {
    await bullmq?.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

async function measureStore({ folder, command, flags, bullmq, taskShare, roundCount }: StoreRun) {
  const nodes: NodeProcess[] = [];
  const agents: Agent[] = [];
  const figures: Record<string, number> = {};
  const findKeepers = async () => (await new QueueLink(agents[0]!, undefined).call('keepers', {})).explain;
  const findLeader = () => findKeepers().then(({ leader }) => nodes.find((node) => node.did === leader)!);
  try {
    for (let at = 0; at < nodeCount; at++) {
      const bootstrap = nodes.flatMap((node) => node.addresses);
      const place = { name: `n${at}`, data: join(folder, String(at)), mesh: `bench-queue-${process.pid}` };
      nodes.push(await spawnNode({ ...place, command, flags, bootstrap }));
    }
    for (let at = 0; at < workerCount; at++) {
      const order = nodes.map((_, step) => nodes[(at + step) % nodeCount]!);
      const addresses = order.map((node) => ({ url: node.agentUrl, token: node.agentToken }));
      agents.push(await connectAgent({ nodes: addresses, name: `w${at}`, key: await createAgentKey() }));
    }
    for (let count = 0; count < nodeCount; await sleep(200)) {
      const { keeperCount, external } = await findKeepers();
      count = keeperCount + (external?.standbyCount ?? 0);
    }
    for (const { concurrency, taskCount: fullCount } of loads) {
      const taskCount = Math.ceil(fullCount * taskShare);
      const [ours, theirs]: [number[], number[]] = [[], []];
      for (let round = 0; round < roundCount; round++) {
        const values = Array.from({ length: taskCount }, (_, at) => ({ file: `picture-${at}.png` }));
        const load = {
          name: `bench-${flags.length}-${concurrency}-${round}`,
          concurrency,
          workerCount,
          values,
        };
        ours.push((taskCount * 1_000) / (await measureMs(agents, load)));
        if (bullmq !== undefined) theirs.push((taskCount * 1_000) / (await bullmq.measureMs(load)));
      }
      figures[`tasksPerSecondAt${concurrency}`] = medianOf(ours);
      if (bullmq === undefined) continue;
      figures[`bullmqPerSecondAt${concurrency}`] = medianOf(theirs);
      figures[`ratioAt${concurrency}`] = medianOf(ours.map((rate, at) => rate / theirs[at]!));
    }
    // The order of tasks is decided by the same code on both stores.
    const goals = flags.length === 0 ? [...(await measureOrder(agents))] : [];
    figures.largestNodeMiB = Math.max(...nodes.map((node) => node.residentBytes())) / 2 ** 20;
    await (await findLeader()).kill();
    const single = { name: 'after', concurrency: 1, workerCount, values: [{}] };
    figures.firstResultAfterLeaderKilledMs = await measureMs(agents, single);
    const taskCount = Math.ceil(queueLimits.openMax * taskShare);
    const peakBytes = await measureBacklogBytes(agents[0]!, await findLeader(), taskCount);
    goals.push(
      atMost(
        `peak memory of the leader at ${taskCount} open tasks, MB`,
        peakBytes / 1e6,
        leaderBytesMax / 1e6,
      ),
    );
    return { figures, goals };
  } finally {
    for (const agent of agents) agent.close();
    await Promise.all(nodes.map((node) => node.kill()));
  }
}

/** Adds tasks until `taskCount` are open, and returns the leader's highest resident memory meanwhile. */
async function measureBacklogBytes(agent: Agent, leader: NodeProcess, taskCount: number): Promise<number> {
  const { waiting, working } = await agent.queue('order').stats();
  let peakBytes = 0;
  for (let count = waiting + working; count < taskCount; ) {
    const length = Math.min(5_000, taskCount - count);
    await agent.queue('backlog').addAll(Array.from({ length }, () => ({ file: `picture-${count++}.png` })));
    peakBytes = Math.max(peakBytes, leader.residentBytes());
  }
  return Math.max(peakBytes, leader.residentBytes());
}

async function measureMs(
  agents: readonly Agent[],
  { name, concurrency, values }: QueueLoad,
): Promise<number> {
  const done = Promise.withResolvers<void>();
  let count = 0;
  const onAccepted = () => ++count === values.length && done.resolve();
  const workers = agents.map((agent) =>
    agent.queue(name).serve((task) => task.value, { concurrency, onAccepted }),
  );
  const startedAtMs = performance.now();
  await agents[0]!.queue(name).addAll(values);
  await done.promise;
  const tookMs = performance.now() - startedAtMs;
  await Promise.all(workers.map((worker) => worker.stop()));
  return tookMs;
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
