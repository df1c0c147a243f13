/** What a deployed or autoscaled agent knows about its other instances, and how it retires in their favour. */
import type { Did } from '../../protocol/brand.ts';
import { isProofCapability } from '../../protocol/identity/instance-proof.ts';
import type { Agent, AttachedAgent } from '../connection/index.ts';

/** No event announces a new instance. */
const listAgeMsMax = 500;

/** Lists the other instances that are online. An agent without a lasting identity has none. */
export async function listOtherInstances(agent: Agent): Promise<readonly Did[]> {
  if (!agent.capabilities.some(({ capability }) => isProofCapability(capability))) return [];

  return agent.directory.read(
    'own instances',
    async () => {
      const [own] = await agent.listAgents([agent.did]);
      const all = own?.identity === undefined ? [] : await agent.listAgents([own.identity]);
      const isOther = ({ did, isOnline }: AttachedAgent) => isOnline && did !== agent.did;
      return all.filter(isOther).map(({ did }) => did);
    },
    listAgeMsMax,
  );
}

/** Withdraws all but the proof that the agent is an instance. Searches and names then lead to the other instances. */
export function withdrawCapabilities(agent: Agent): void {
  for (const { capability = 'main' } of agent.capabilities) {
    if (!isProofCapability(capability)) agent.withdraw(capability);
  }
}

/** Whether {@link withdrawCapabilities} has left an instance only its proof. */
export function isRetiring({ capabilities }: Agent): boolean {
  return capabilities.length > 0 && capabilities.every(({ capability }) => isProofCapability(capability));
}
