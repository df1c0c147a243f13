/** Acts on the shards of a run, which may end or be closed at any time. */

import type { QueueLink } from '../../../client/internal.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import { taskStates } from '../../../protocol/queue/requests.ts';
import type { TaskRecord } from '../../../protocol/queue/task-record.ts';
import { applyRound, type BatchWish, readRecords, readWish } from '../stored-batch.ts';
import { readHead, showTask, withHead } from './show-shards.ts';
import { runOfShard } from './stored-shards.ts';

export const cancelNote = { about: 'cancel', text: '' };

/** Ignores that the request's task has ended or gone meanwhile. */
export async function unlessEnded(request: Promise<unknown>): Promise<void> {
  try {
    await request;
  } catch (error) {
    if (!isErrorNamed(error, 'no-such-task', 'wrong-task-state')) throw error;
  }
}

export const tellShard = (link: QueueLink, id: string, note: typeof cancelNote) =>
  unlessEnded(link.call('tell', { id, ...note }));

/** The feeder does the same when it hears of the cancellation, but there may be none. */
export async function cancelShards(link: QueueLink, run: string): Promise<void> {
  const { state } = await readHead(link, await showTask(link, run));
  await Promise.all(state.open.map(({ id }) => tellShard(link, id, cancelNote)));
}

/** Also finds the batches that no checkpoint lists. */
export async function listShardTasks(link: QueueLink, run: string): Promise<readonly TaskRecord[]> {
  const tasks = new Map<string, TaskRecord>();
  for (const state of taskStates) {
    for await (const task of link.page<TaskRecord>('list', { state })) {
      if (runOfShard(task.id) === run) tasks.set(task.id, task);
    }
  }
  return [...tasks.values()];
}

export async function removeBatch(
  link: QueueLink,
  { id, endedAt }: Pick<TaskRecord, 'id' | 'endedAt'>,
): Promise<void> {
  if (endedAt === undefined) await unlessEnded(link.call('cancel', { id }));
  await link.call('remove', { ids: [id] });
}

/** The head ends first, so that no feeder adds a shard, and goes last, so that a failed deletion can be repeated. */
export async function deleteShards(link: QueueLink, run: string): Promise<void> {
  await unlessEnded(link.call('cancel', { id: run }));
  for (const task of await listShardTasks(link, run)) await removeBatch(link, task);
  await link.call('remove', { ids: [run] });
}

/** Counts the inputs that may have acted, and that the latest retry leaves. */
export async function countUnknown(link: QueueLink, run: string): Promise<number> {
  async function countIn(id: string, wish: BatchWish): Promise<number> {
    let count = 0;
    for await (const { record } of readRecords(link, { id, states: ['unknown'], isBrief: true })) {
      if (applyRound(record, wish).state === 'unknown') count += 1;
    }
    return count;
  }

  return withHead(link, await showTask(link, run), async ({ task, state }) => {
    const wish = readWish(task.notes ?? [], {});
    let count = await countIn(run, wish);
    for (const { id } of state.open) {
      count += await countIn(id, {
        ...readWish((await showTask(link, id)).notes ?? [], {}),
        round: Infinity,
      });
    }
    return count;
  });
}
