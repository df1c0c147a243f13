/** The batches that have not ended, for metrics and for whoever starts workers on demand. */

import type { Agent } from '../../client/connection/index.ts';
import { QueueLink } from '../../client/internal.ts';
import { feedStage, flowsQueue, isBatch } from '../../protocol/queue/requests.ts';
import type { TaskRecord } from '../../protocol/queue/task-record.ts';
import { type BatchShown, showBatch } from './read-batch.ts';
import { showShards } from './shards/show-shards.ts';
import { runOfShard } from './shards/stored-shards.ts';

export type OpenBatch = BatchShown & { readonly id: string };

/** With the operator's key, it lists everybody's. @param timeoutMs the wait for keepers that are down */
export async function listOpenBatches(agent: Agent, timeoutMs: number): Promise<OpenBatch[]> {
  const queue = agent.queue(flowsQueue, { timeoutMs });
  const link = new QueueLink(agent, flowsQueue, { timeoutMs });

  const tasks = new Map<string, TaskRecord>();
  // A batch that pauses during the listing would otherwise be missed.
  for (const state of ['waiting', 'working', 'waiting'] as const) {
    for await (const task of queue.list(state)) {
      if (isBatch(task) && runOfShard(task.id) === undefined) tasks.set(task.id, task);
    }
  }

  async function show({ id, stage }: TaskRecord): Promise<OpenBatch> {
    return { id, ...(await (stage === feedStage ? showShards : showBatch)(link, await queue.show(id))) };
  }
  return Promise.all(tasks.values().map(show));
}
