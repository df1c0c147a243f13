/** Chooses the one instance of an agent that handles an event. `python/ampmesh/connection/instances.py` does the same. */
import { hashShare } from '../../protocol/collections/hash-share.ts';
import { type AttachedAgent, listServing, type Query } from '../connection/index.ts';
import { readSurely } from './reconnect.ts';
import type { Self } from './types.ts';

/** Whether an agent is online changes without a notice from the node. */
const listAgeMsMax = 500;

/** All instances see the event, and agree without a message, by rendezvous hashing over those that are online. */
export async function isOwnTurn({ agent, signal }: Self, event: string): Promise<boolean> {
  async function listInstances(query: Query): Promise<readonly AttachedAgent[]> {
    const list = async (did: string) =>
      (await query('agents', undefined, { agents: [did] })).items as AttachedAgent[];
    const [own] = await list(agent.did);
    return own?.identity === undefined ? [] : listServing(await list(own.identity));
  }

  const instances = await readSurely(agent, signal, () =>
    agent.directory.read('instances', listInstances, listAgeMsMax),
  );
  const rank = ({ did }: AttachedAgent) => hashShare(`${event} ${did}`);
  const [chosen = agent] = instances.toSorted((a, b) => rank(a) - rank(b));
  return chosen.did === agent.did;
}
