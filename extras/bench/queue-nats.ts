/**
 * `bench queue` on three NATS servers: one node against a plain JetStream work queue, how the CPU time of the busiest
 * node falls with more nodes, and the memory of a large backlog.
 */
import { join } from 'node:path';
import { medianOf } from '../../analysis/statistics.ts';
import { makeId } from '../../client/make-id.ts';
import { QueueLink } from '../../client/queue/index.ts';
import type { Agent } from '../../client.ts';
import type { NatsCluster } from '../../node/local/spawn-nats.ts';
import { queueLimits } from '../../protocol/queue/requests.ts';
import { measureJetStreamMs } from './queue-jetstream.ts';
import { createPartitions, type QueueMesh, withQueueMesh } from './queue-mesh.ts';
import { compare, createLoad, loads, measureRound, type Run } from './queue-rounds.ts';
import { atLeast, atMost, readCpuMs, skippedGoal } from './report.ts';

/** The busiest node's CPU time per task, as a share of that with one node. */
const clusters = [
  { nodeCount: 1, shareMax: 1 },
  { nodeCount: 2, shareMax: 0.65 },
  { nodeCount: 4, shareMax: 0.4 },
] as const;
/** For each node and round. */
const cpuTaskCount = 10_000;
const natsRatioMin = 0.4;
const nodeMegabytesMax = 512;

export async function measureOnNats(run: Run, nats: NatsCluster): Promise<void> {
  const { figures, goals } = run;
  // A server that acknowledges before it syncs is no fair comparison with Redis, so its results get other names.
  const prefix = nats.isSynced ? 'nats' : 'unsyncedNats';
  const title = `NATS ${nats.version}`;
  const withMesh = (name: string, nodeCount: number, use: (mesh: QueueMesh) => Promise<void>) => {
    const flags = ['--work-store', `${nats.url}/${name}`];
    return withQueueMesh({ ...run, folder: join(run.folder, name), nodeCount, flags }, use);
  };

  run.progress?.('One node on NATS against a plain work queue');
  await withMesh('ratio', 1, async (mesh) => {
    for (const load of loads) {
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
      const name = `${title}: against a plain work queue, ${at} at once in each worker`;
      goals.push(atLeast(name, baseline!.ratio, natsRatioMin));
    }
  });

  run.progress?.('1, 2 and 4 serving nodes on NATS, in turn');
  const withClusters = async (meshes: readonly QueueMesh[]): Promise<void> => {
    const nodeCount = clusters[meshes.length]?.nodeCount;
    if (nodeCount !== undefined)
      return withMesh(`cluster${nodeCount}`, nodeCount, (mesh) => withClusters([...meshes, mesh]));
    const results = await measureClusters(run, nats, meshes);
    for (const [at, { nodeCount, shareMax }] of clusters.entries()) {
      const [{ rate, cpuMicros, serverMicros }, first] = [results[at]!, results[0]!.cpuMicros];
      figures[`${prefix}TasksPerSecondOn${nodeCount}`] = rate;
      figures[`${prefix}BusiestCpuMicrosPerTaskOn${nodeCount}`] = cpuMicros;
      figures[`${prefix}ServersCpuMicrosPerTaskOn${nodeCount}`] = serverMicros;
      const name = `${title}: CPU time per task of the busiest of ${nodeCount} nodes ÷ that of one node`;
      if (at > 0)
        goals.push(
          first > 0
            ? atMost(name, cpuMicros / first, shareMax)
            : skippedGoal(name, `<= ${shareMax}`, 'needs Linux'),
        );
    }
    const largest = meshes.at(-1)!;
    const name = `${title}: peak memory of any of ${largest.nodes.length} nodes at ${run.backlogCount} open tasks, MB`;
    goals.push(atMost(name, (await measureBacklogBytes(run, largest)) / 1e6, nodeMegabytesMax));
  };
  await withClusters([]);
}

/**
 * Gives each node of each mesh the same number of tasks, so that all are equally warm. The meshes take turns, so that a
 * change of the machine's speed affects all of them. The first round does not count.
 */
async function measureClusters(run: Run, nats: NatsCluster, meshes: readonly QueueMesh[]) {
  const cases = meshes.map((mesh) => ({
    mesh,
    load: createLoad(run, { concurrency: 25, taskCount: cpuTaskCount * mesh.nodes.length }),
    rounds: [] as { rate: number; cpuMicros: number; serverMicros: number }[],
  }));
  for (const { mesh, load } of cases) await createPartitions(mesh, load.name, mesh.nodes.length);
  for (let round = 0; round <= run.roundCount; round++)
    for (const { mesh, load, rounds } of cases) {
      const serverMs = readCpuMs(nats.pids);
      const { rate, cpuMicros } = await measureRound(run, mesh, load);
      const serverMicros = ((readCpuMs(nats.pids) - serverMs) * 1_000) / load.values.length;
      run.progress?.(
        `Serving nodes: ${mesh.nodes.length}, ${Math.round(rate)}/s, ${Math.round(cpuMicros)} µs of CPU per task`,
      );
      if (round > 0) rounds.push({ rate, cpuMicros, serverMicros });
    }
  return cases.map(({ rounds }) => ({
    rate: medianOf(rounds.map(({ rate }) => rate)),
    cpuMicros: medianOf(rounds.map(({ cpuMicros }) => cpuMicros)),
    serverMicros: medianOf(rounds.map(({ serverMicros }) => serverMicros)),
  }));
}

/** Fills one queue, kills a node, and waits until the others serve all tasks. Returns the highest memory of a node. */
async function measureBacklogBytes(
  { backlogCount, figures, progress }: Run,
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
