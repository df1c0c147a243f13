/** Chooses the one instance of an agent that handles an event. `python/ampmesh/connection/instances.py` does the same. */
import type { Did } from '../../protocol/brand.ts';
import { hashShare } from '../../protocol/collections/hash-share.ts';
import { type AttachedAgent, listServing, type Query } from '../connection/index.ts';
import { readSurely } from './reconnect.ts';
import type { Self } from './types.ts';

/** Whether an agent is online changes without a notice from the node. */
const listAgeMsMax = 500;

/** All instances see the event, and agree without a message, by rendezvous hashing over those that are online. */
export async function isOwnTurn(self: Self, event: string): Promise<boolean> {
  const serving = listServing(await readInstances(self)).map(({ did }) => did);
  return (chooseInstance(event, serving) ?? self.agent.did) === self.agent.did;
}

export function chooseInstance(event: string, dids: readonly Did[]): Did | undefined {
  const rank = (did: Did) => hashShare(`${event} ${did}`);
  return dids.toSorted((a, b) => rank(a) - rank(b))[0];
}

/** The agent's instances, also those that are offline. An agent without a lasting identity has none. */
export function readInstances({ agent, signal }: Self): Promise<readonly AttachedAgent[]> {
  async function listInstances(query: Query): Promise<readonly AttachedAgent[]> {
    const list = async (did: string) =>
      (await query('agents', undefined, { agents: [did] })).items as AttachedAgent[];
    const [own] = await list(agent.did);
    return own?.identity === undefined ? [] : list(own.identity);
  }

  return readSurely(agent, signal, () => agent.directory.read('instances', listInstances, listAgeMsMax));
}
