/** The states that an upgrade has left open to every member. */
import { QueueLink } from '../../../client/queue/index.ts';
import type { MeshMembers } from '../../../node/operator/index.ts';
import { isStateQueue, stateQueuePrefix } from '../../../protocol/queue/requests.ts';
import type { QueueStats } from '../../../protocol/queue/task-record.ts';
import { callAsOperator, type OperatorFlags } from '../../connect/operator-calls.ts';
import { asPerson } from '../../jobs/as-person.ts';
import type { WideGrant } from './wide-grant.ts';

const timeoutMs = 5_000;

/** The states belong to the mesh, so an operator node lists them. */
export async function findOpenStates(flags: OperatorFlags): Promise<readonly WideGrant[]> {
  const [{ hasKeepers, operators }, { did }] = await Promise.all([
    callAsOperator<MeshMembers>(flags, 'GET /members'),
    callAsOperator<{ did: string }>(flags, 'GET /status'),
  ]);
  // A first request would elect keepers.
  if (!hasKeepers || !operators.includes(did)) return [];

  const asOperator = { ...flags, operator: true, json: true };
  let queues: readonly QueueStats[] = [];
  await asPerson(asOperator, async (agent) => {
    queues = await Array.fromAsync(
      new QueueLink(agent, undefined, { timeoutMs }).page<QueueStats>('stats', {}),
    );
  });

  const inherited = queues.filter(
    ({ queue, settings }) => isStateQueue(queue) && (settings.isOpen ?? settings.audience) === undefined,
  );
  return inherited.map(({ queue }) => {
    const name = queue.slice(stateQueuePrefix.length);
    return {
      kind: 'state',
      name,
      what: `Every member can call the state ${name} with any key, unless its skills have an audience or usersFrom.`,
      change: 'It serves only its owner, the trusted machines, and those whom its skills admit.',
      keep: `ampmesh queue set ${queue} --open --operator`,
      narrow: () =>
        asPerson(asOperator, async (agent) => void (await agent.queue(queue).configure({ isOpen: false }))),
    };
  });
}
