/** The queue workers that stop when their machines become serve-only. */
import { QueueLink } from '../../client/queue/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import type { QueueStats } from '../../protocol/queue/task-record.ts';
import type { OperatorFlags } from '../connect/operator-calls.ts';
import { asPerson } from '../jobs/as-person.ts';

/** A machine can be tightened while the queues are down. */
export async function findLostWorkers(
  flags: OperatorFlags,
  nodes: readonly string[],
): Promise<readonly string[]> {
  let queues: readonly QueueStats[] = [];
  try {
    await asPerson({ ...flags, operator: true, json: true }, async (agent) => {
      const link = new QueueLink(agent, undefined, { timeoutMs: 5_000 });
      queues = await Array.fromAsync(link.page<QueueStats>('stats', {}));
    });
  } catch (error) {
    if (!(error instanceof AmpError)) throw error;
    return [`Warning: any queue workers on these machines stop. They could not be listed: ${error.what}`];
  }
  return queues.flatMap((stats) => describeLostWorkers(stats, nodes));
}

export function describeLostWorkers(
  { queue, workers, machines = [] }: QueueStats,
  nodes: readonly string[],
): string[] {
  const lost = machines
    .filter(({ node }) => nodes.includes(node))
    .flatMap((machine) => machine.workers.map((name) => printableLine(`${name} on ${machine.name}`)));
  const unknownCount = workers - machines.flatMap((machine) => machine.workers).length;
  const lines: string[] = [];

  if (lost.length > 0) {
    lines.push(
      `Warning: the queue ${queue} loses ${lost.length} of ${countOf(workers, 'worker')}: ${lost.join(', ')}. Stop them there first, with "ampmesh remove NAME" if the service runs them.`,
    );
  }
  if (unknownCount > 0) {
    lines.push(
      `Warning: the queue ${queue} has ${countOf(unknownCount, 'worker')} whose machine is unknown. Any on these machines stop.`,
    );
  }
  return lines;
}
