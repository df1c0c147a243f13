/** `ampmesh queue result`: prints results, says which are missing, and can delete those that it has printed. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Agent } from '../../client/connection/index.ts';
import { isPassing, type Queue, QueueLink } from '../../client/queue/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import type { QueuedState, QueueStats } from '../../protocol/queue/task-record.ts';
import { exitCodes } from '../terminal/exit.ts';
import { flushOutput, note } from '../terminal/screen.ts';
import { fetchEnded, printEnded } from './add-tasks.ts';
import type { PersonFlags } from './as-person.ts';
import { noteFullStore } from './queue-notices.ts';

interface Asked {
  readonly agent: Agent;
  readonly queue: Queue;
  /** Empty for all tasks. */
  readonly id: string;
  readonly flags: PersonFlags & { readonly out: string; readonly wait?: boolean; readonly delete?: boolean };
}

const fetchedAtOnce = 200;
const progressMs = 5_000;
const keptReason =
  'Their tasks were restarted, or another user or machine added them. To delete those of others, add --operator.';

export async function printResults(asked: Asked): Promise<void> {
  const { agent, queue, id, flags } = asked;
  /** The tasks that are printed and still stored. A deleted id can return as a new task. */
  const printed = new Set<string>();
  const kept = new Set<string>();
  let printedCount = 0;

  async function printNew(done: readonly string[]): Promise<void> {
    for (const ids = done.filter((taskId) => !kept.has(taskId)); ids.length > 0;) {
      const nextIds = ids.splice(0, fetchedAtOnce);
      const fetching = nextIds
        .filter((taskId) => !printed.has(taskId))
        .map((taskId) => fetchEnded(queue, taskId));
      for (const ended of await Promise.all(fetching)) {
        await printEnded(agent, ended, flags);
        if (ended.task.failure !== undefined) {
          note(`The call has failed. See "ampmesh why ${ended.task.id}".`);
          process.exitCode = exitCodes.failure;
        }
        printed.add(ended.task.id);
        printedCount += 1;
      }
      if (flags.delete !== true) continue;
      await flushOutput();
      const left = await queue.remove(nextIds);
      if (left.length > 0 && kept.size === 0 && flags.wait === true) {
        note(`Some results are printed but not deleted. ${keptReason}`);
      }
      for (const taskId of left) kept.add(taskId);
      for (const taskId of nextIds) printed.delete(taskId);
    }
  }

  if (id !== '') await printNew([id]);
  else {
    if (flags.wait === true) {
      await untilAllEnded(queue, async () => flags.delete && printNew(await listIds(queue, 'done')));
    }
    const missing: string[] = [];
    for (const state of ['waiting', 'working', 'dead'] as const) {
      const { length } = await listIds(queue, state);
      if (length > 0) missing.push(`${length} ${state}`);
    }
    const done = await listIds(queue, 'done');
    const { length: cancelledCount } = await listIds(queue, 'cancelled');
    if (cancelledCount > 0) note(`Cancelled tasks have no result and are left out: ${cancelledCount}.`);
    await printNew(done);
    if (missing.length > 0) reportMissing(queue, printedCount, missing);
    else if (printedCount === 0) {
      await checkQueueExists(asked);
      note(`The queue ${queue.name} has no result that you may see.`);
    }
  }
  if (kept.size === 0) return;
  note(`Results that were not deleted: ${kept.size}. ${keptReason}`);
  process.exitCode = exitCodes.failure;
}

function reportMissing({ name }: Queue, doneCount: number, missing: readonly string[]): void {
  const advice = missing.every((problem) => problem.endsWith('dead'))
    ? `Retry them with "queue retry ${name} --dead", or dismiss them with "queue cancel ${name} --dead".`
    : 'Add --wait to wait for open tasks.';
  note(`Some results are missing: ${doneCount} done, ${missing.join(', ')}. ${advice}`);
  process.exitCode = exitCodes.failure;
}

/** In the order in which they were added. */
async function listIds(queue: Queue, state: QueuedState): Promise<string[]> {
  const tasks = await Array.fromAsync(queue.list(state), ({ id, seq, firstSeq }) => ({
    id,
    order: firstSeq ?? seq,
  }));
  return tasks.sort((a, b) => a.order - b.order).map(({ id }) => id);
}

/** Like the workers, it outlasts an outage that begins while it waits. */
async function untilAllEnded(queue: Queue, meanwhile: () => Promise<unknown>): Promise<void> {
  const hasAny = async (state: QueuedState) =>
    (await queue.list(state)[Symbol.asyncIterator]().next()).done !== true;
  for (let toldAtMs = 0; ; await sleep(1_000)) {
    try {
      // The waiting tasks are read twice, because a task may return from `working` between the first two
      // reads.
      const hasOpenTasks =
        (await hasAny('waiting')) || (await hasAny('working')) || (await hasAny('waiting'));
      if (!hasOpenTasks) return;
      await meanwhile();
      if (Date.now() - toldAtMs <= progressMs) continue;
      toldAtMs = Date.now();
      await noteProgress(queue);
    } catch (error) {
      if (toldAtMs === 0 || !isPassing(error) || !isErrorNamed(error, 'no-majority')) throw error;
      note(`Still waiting. ${error.what}`);
    }
  }
}

async function noteProgress(queue: Queue): Promise<void> {
  const stats = await readStats(queue);
  if (stats === undefined) return note('Waiting for open tasks.');
  const { done, working, waiting, dead, workers } = stats;
  note(`${done} done, ${working} working, ${waiting} waiting, ${dead} dead; workers: ${workers}.`);
  noteFullStore(stats);
}

/** Returns `undefined` for a guest, who may not read the counts. */
export function readStats(queue: Queue): Promise<QueueStats | undefined> {
  return queue
    .stats()
    .catch((error: AmpError) => (isErrorNamed(error, 'no-right') ? undefined : Promise.reject(error)));
}

/** Distinguishes a mistyped queue name from an empty queue. Guests are not permitted to list queues. */
export async function checkQueueExists({ agent, queue }: Pick<Asked, 'agent' | 'queue'>): Promise<void> {
  const all = await Array.fromAsync(new QueueLink(agent, undefined).page<QueueStats>('stats', {})).catch(
    (error: AmpError) => {
      if (!isErrorNamed(error, 'no-right')) throw error;
    },
  );
  const names = all
    ?.filter((stats) => stats.totals.added + stats.workers + stats.schedules.length > 0 || stats.partitions)
    .map((stats) => stats.queue);
  if (names?.includes(queue.name) === false) {
    throw new AmpError(
      'AMP-1502',
      `There is no queue "${queue.name}". In use: ${names.slice(0, 20).join(', ') || 'none'}.`,
    );
  }
}
