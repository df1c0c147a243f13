/** Places the replicas as `ampmesh deploy` does: on the first hosts of a ranking, and on the next one when a host is gone. */
import {
  type Agent,
  type AgentDefinition,
  createAgentKey,
  type StartAgentsInit,
  startAgents,
} from 'ampmesh/client';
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

/** A replica that cannot start, as without the keepers, is started again. */
export async function startReplica(host: Agent, agents: readonly AgentDefinition[], init: StartAgentsInit) {
  for (; ; await sleep(5_000)) {
    const [started] = await Promise.allSettled([
      startAgents(agents, {
        ...init,
        connect: async () => ({ key: await createAgentKey() }),
        sources: scriptSources(host),
        onWarning: () => undefined,
      }),
    ]);
    if (started.status === 'fulfilled') return;
    console.warn(`The replica on ${host.name} did not start: ${started.reason}`);
  }
}
