/** The mesh side of `bench queue`: nodes as processes, and twenty agents that are spread evenly over them. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { QueueLink } from '../../client/queue/index.ts';
import { type Agent, connectAgent, createAgentKey } from '../../client.ts';
import { type NodeProcess, spawnNode } from '../../node/local/spawn-node.ts';
import type { QueueLoad } from './queue-bullmq.ts';

export const workerCount = 20;

export interface QueueMesh {
  readonly nodes: readonly NodeProcess[];
  /** Agent `i` is on node `i % nodes.length`, and moves to the next if that one fails. */
  readonly agents: readonly Agent[];
}

export interface QueueMeshInit {
  readonly folder: string;
  readonly command: string;
  readonly nodeCount: number;
  readonly flags: readonly string[];
}

export async function withQueueMesh<Result>(
  { folder, command, nodeCount, flags }: QueueMeshInit,
  use: (mesh: QueueMesh) => Promise<Result>,
): Promise<Result> {
  const nodes: NodeProcess[] = [];
  const agents: Agent[] = [];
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
      const { keeperCount, external } = (await new QueueLink(agents[0]!, undefined).call('keepers', {}))
        .explain;
      count = keeperCount + (external?.standbyCount ?? 0);
    }
    return await use({ nodes, agents });
  } finally {
    for (const agent of agents) agent.close();
    await Promise.all(nodes.map((node) => node.kill()));
  }
}

/** Resolves once every node serves its share of the partitions. */
export async function createPartitions({ nodes, agents }: QueueMesh, name: string, partitions: number) {
  const queue = agents[0]!.queue(name);
  await queue.configure({ partitions });
  for (; ; await sleep(200)) {
    const shares = Map.groupBy((await queue.stats()).partitions!, ({ node }) => node);
    if (nodes.every(({ did }) => shares.get(did)?.length === partitions / nodes.length)) return;
  }
}

/** From the first add to the last accepted result. One agent on each node adds an equal share of the tasks. */
export async function measureMeshMs({ nodes, agents }: QueueMesh, load: QueueLoad): Promise<number> {
  const { name, concurrency, values } = load;
  const done = Promise.withResolvers<void>();
  let count = 0;
  const onAccepted = () => ++count === values.length && done.resolve();
  const workers = agents.map((agent) =>
    agent.queue(name).serve((task) => task.value, { concurrency, onAccepted }),
  );
  const startedAtMs = performance.now();
  await Promise.all(
    nodes.map((_, first) =>
      agents[first]!.queue(name).addAll(values.filter((_, at) => at % nodes.length === first)),
    ),
  );
  await done.promise;
  const tookMs = performance.now() - startedAtMs;
  await Promise.all(workers.map((worker) => worker.stop()));
  return tookMs;
}
