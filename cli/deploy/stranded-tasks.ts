/** Finds tasks that wait under a queue's plain name, while its only workers serve that name in an environment. */
import { type Agent, reasonOf } from '../../client/connection/index.ts';
import { QueueLink } from '../../client/queue/index.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import type { QueueStats } from '../../protocol/queue/task-record.ts';

export async function describeStrandedTasks(agent: Agent): Promise<readonly string[]> {
  try {
    const link = new QueueLink(agent, undefined, { timeoutMs: 5_000 });
    return listStranded(await Array.fromAsync(link.page<QueueStats>('stats', {})));
  } catch (error) {
    return [`The queues cannot be listed. ${reasonOf(error)}`];
  }
}

export function listStranded(all: readonly QueueStats[]): readonly string[] {
  return all.flatMap(({ queue, waiting, workers, schedules }) => {
    const twin = all.find((one) => one.workers > 0 && one.queue.startsWith(`${queue}--`));
    if (twin === undefined || workers > 0 || waiting + schedules.length === 0) return [];

    const environment = twin.queue.slice(`${queue}--`.length);
    const work = `${countOf(waiting, 'waiting task')} and ${countOf(schedules.length, 'schedule')}`;
    return `The queue ${queue} has ${work}, but no worker. The environment ${environment} serves only its own, ${queue}~${environment}. To take them there, let it serve "${queue}~default".`;
  });
}
