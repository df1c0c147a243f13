/** Finds the queues whose tasks and schedules a change of a deployment leaves without a worker. */
import type { ReplicaReport } from '../../apps/deploy/host/reports.ts';
import { type Agent, reasonOf } from '../../client/connection/index.ts';
import { QueueLink } from '../../client/queue/index.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import type { QueueStats } from '../../protocol/queue/task-record.ts';

export const describeStrandedTasks = (agent: Agent) => describeQueues(agent, listStranded);

export function describeAbandonedQueues(agent: Agent, replicas: readonly ReplicaReport[]) {
  const names = replicas.flatMap(({ names = [] }) => names);
  const agents = names.flatMap((name) => /^agent (.+)/.exec(name)?.[1] ?? []);
  return describeQueues(agent, (all) => listAbandoned(all, agents));
}

async function describeQueues(
  agent: Agent,
  describe: (all: readonly QueueStats[]) => readonly string[],
): Promise<readonly string[]> {
  try {
    const link = new QueueLink(agent, undefined, { timeoutMs: 5_000 });
    return describe(await Array.fromAsync(link.page<QueueStats>('stats', {})));
  } catch (error) {
    return [`The queues cannot be listed. ${reasonOf(error)}`];
  }
}

/** The queues that only these agents serve. */
export function listAbandoned(all: readonly QueueStats[], agents: readonly string[]): readonly string[] {
  return all.flatMap(({ queue, waiting, machines = [], schedules }) => {
    const workers = machines.flatMap((machine) => machine.workers);
    const isLeaving = (worker: string) =>
      agents.includes(worker.replace(/-\d+(?=~|$)/, '')) || agents.includes(worker);
    if (workers.length === 0 || !workers.every(isLeaving)) return [];
    if (queue.startsWith('@') && waiting === 0) return [];

    const stops = schedules.map(
      ({ name }) =>
        `Its schedule ${name} keeps adding tasks. To end it: ampmesh queue unschedule ${queue} ${name}`,
    );
    return [
      `The queue ${queue} has lost its last worker, and has ${countOf(waiting, 'waiting task')}.`,
      ...stops,
    ];
  });
}

/** Tasks that wait under a queue's plain name, while its only workers serve that name in an environment. */
export function listStranded(all: readonly QueueStats[]): readonly string[] {
  return all.flatMap(({ queue, waiting, workers, schedules }) => {
    const twin = all.find((stats) => stats.workers > 0 && stats.queue.startsWith(`${queue}--`));
    if (twin === undefined || workers > 0 || waiting + schedules.length === 0) return [];

    const environment = twin.queue.slice(`${queue}--`.length);
    const work = `${countOf(waiting, 'waiting task')} and ${countOf(schedules.length, 'schedule')}`;
    return `The queue ${queue} has ${work}, but no worker. The environment ${environment} serves only its own, ${queue}~${environment}. To take them there, let it serve "${queue}~default".`;
  });
}
