/** Places the replicas as `ampmesh deploy` does: on the first hosts of a ranking, and on the next one when a host is gone. */
import {
  type Agent,
  type AgentDefinition,
  createAgentKey,
  type StartAgentsInit,
  startAgents,
} from 'ampmesh/client';
import { isErrorNamed } from '../../../protocol/errors.ts';
import { scriptSources, sleep } from './healing-fleet.ts';

/** A crashed host is offline after 5 s, and a deployment replaces it after 16 s. */
const offlineMs = 11_000;

/** Resolves once fewer than `replicas` of the hosts before this one remain. */
export async function awaitPlace(host: Agent, before: readonly Agent['did'][], replicas: number) {
  const seenAt = new Map(before.map((did) => [did, Date.now()]));
  const countRemaining = () => [...seenAt.values()].filter((atMs) => Date.now() < atMs + offlineMs).length;

  while (countRemaining() >= replicas) {
    await sleep(1_000);
    for (const { did, isOnline } of await host.listAgents(before)) if (isOnline) seenAt.set(did, Date.now());
  }
}

/** A replica that cannot start without the keepers is started again. */
export async function startReplica(host: Agent, agents: readonly AgentDefinition[], init: StartAgentsInit) {
  const connect = async () => ({ key: await createAgentKey() });

  for (; ; await sleep(5_000)) {
    try {
      return await startAgents(agents, {
        ...init,
        connect,
        sources: scriptSources(host),
        onWarning: () => undefined,
      });
    } catch (error) {
      if (!isErrorNamed(error, 'no-majority')) throw error;
    }
  }
}
