/** Shows a run of shards as one batch. It reads the head and the open shards, so a look costs the same for any size. */
import type { QueueLink } from '../../../client/internal.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import type { TaskShown } from '../../../protocol/queue/task-record.ts';
import { type BatchShown, passesByItself, readPause } from '../read-batch.ts';
import { type BatchProgress, openInputs, readWish } from '../stored-batch.ts';
import { addUnrecorded } from '../unrecorded-spending.ts';
import { addSums } from './shard-sums.ts';
import { readShare } from './shard-window.ts';
import {
  type FeedProgress,
  type FeedState,
  firstFeedState,
  type OpenShard,
  type ShardedOrder,
  type ShardSums,
} from './stored-shards.ts';

export interface Head {
  readonly task: TaskShown;
  readonly order: ShardedOrder;
  readonly state: FeedState;
}

export interface ShardLook {
  readonly shard: OpenShard;
  readonly task: TaskShown;
  readonly progress: BatchProgress;
  /** The inputs that it may run at once. */
  readonly share: number;
  readonly pause: BatchShown['pause'];
}

export async function showTask(link: QueueLink, id: string): Promise<TaskShown> {
  return (await link.call<TaskShown>('show', { id })).items[0]!;
}

export async function readHead(link: QueueLink, task: TaskShown): Promise<Head> {
  const order = await link.unpack<ShardedOrder>(task.input);
  return { task, order, state: task.saved === undefined ? firstFeedState : await link.unpack(task.saved) };
}

export async function lookAtShard(link: QueueLink, shard: OpenShard): Promise<ShardLook> {
  const task = await showTask(link, shard.id);
  const { round } = readWish(task.notes ?? [], {});
  const told = task.progress as BatchProgress | undefined;

  // Until a runner has heard of a retry, every input that is not done may run.
  const { done = 0, running = 0 } = told?.counts ?? {};
  const counts = { waiting: shard.size - done - running, running, done, failed: 0, unknown: 0 };
  const progress = told?.round === round ? told : { ...told, round, counts, errors: [] };
  return { shard, task, progress, share: readShare(task.notes ?? []), pause: readPause(task) };
}

export function isActive({ task, share, pause, progress }: ShardLook): boolean {
  return task.endedAt === undefined && pause === undefined && share + progress.counts.running > 0;
}

/** Runs `read` again if the feeder closes a shard meanwhile. */
export async function withHead<Value>(
  link: QueueLink,
  task: TaskShown,
  read: (head: Head) => Promise<Value>,
): Promise<Value> {
  try {
    return await read(await readHead(link, task));
  } catch (error) {
    const later = isErrorNamed(error, 'no-such-task') ? await showTask(link, task.id) : task;
    if (later.checkpoints.at(-1)?.number === task.checkpoints.at(-1)?.number) throw error;
    return withHead(link, later, read);
  }
}

export function showShards(link: QueueLink, task: TaskShown): Promise<BatchShown> {
  return withHead(link, task, async (head) => {
    const looks = await Promise.all(head.state.open.map((shard) => lookAtShard(link, shard)));
    const sums = await Promise.all(looks.map((look) => sumShard(link, look)));
    return describeRun(head, looks, sums.reduce(addSums, head.state.closed));
  });
}

/** An error names its first input by the number in the run. */
async function sumShard(link: QueueLink, { shard, task, progress }: ShardLook): Promise<ShardSums> {
  async function findNumber(own: number): Promise<number> {
    if (!shard.isRetry) return shard.first + own - 1;
    return (await openInputs(link.agent, task.input.files ?? [])(own)).origin!.number;
  }

  const errors = progress.errors.map(async (group) => ({ ...group, first: await findNumber(group.first) }));
  return { ...progress, errors: await Promise.all(errors) };
}

function describeRun(head: Head, looks: readonly ShardLook[], sums: ShardSums): BatchShown {
  const { task, order, state } = head;
  const { skill, environment, timeoutMs, folder, machine, plan } = order;
  const { readCount, isRead, unrecorded, problem, expectedCount } = state;
  const wish = readWish(task.notes ?? [], order);
  const isFed = task.state === 'working';

  const { limit, window, perSecond } = ((isFed && looks.some(isActive) && task.progress) ||
    {}) as FeedProgress;
  const totalCount = isRead ? readCount : expectedCount;
  const leftCount =
    totalCount && Math.max(0, totalCount - readCount) + sums.counts.waiting + sums.counts.running;

  return {
    ...sums,
    skill,
    environment,
    timeoutMs,
    count: readCount,
    bill: addUnrecorded(sums.bill, unrecorded),
    budget: wish.budget,
    concurrency: wish.concurrency ?? order.concurrency,
    grows: order.grows === true && wish.concurrency === undefined,
    limit,
    window,
    pace: (task.progress as FeedProgress | undefined)?.pace,
    perSecond: perSecond || undefined,
    leftMs: perSecond && leftCount ? Math.round((1_000 * leftCount) / perSecond) : undefined,
    pause: wish.isCancelled ? undefined : findPause(head, looks),
    retriedAt: task.notes?.find(({ about }) => about === 'retry')?.at,
    isCancelled:
      task.state === 'cancelled' || (wish.isCancelled && !(isRead && sums.counts.done === readCount)),
    shards: {
      folder,
      machine,
      plan,
      count: state.shardCount,
      openCount: looks.length,
      isRead,
      isFed,
      problem,
    },
  };
}

function findPause({ task, order }: Head, looks: readonly ShardLook[]): BatchShown['pause'] {
  if (task.endedAt !== undefined || looks.some(isActive)) return undefined;

  const told = task.progress as FeedProgress | undefined;
  const isStill = told?.isStill === true && told.round === readWish(task.notes ?? [], {}).round;
  const pauses = looks.flatMap(({ pause }) => pause ?? []);
  const lasting = isStill ? pauses.find((pause) => !passesByItself(pause)) : undefined;
  if (lasting !== undefined || task.state === 'working') return lasting ?? pauses.find(passesByItself);

  const reason = `no process feeds it. On ${order.machine}, run "ampmesh run follow ${task.id}"`;
  return { cause: 'feeder', reason, count: 1 };
}
