/** Chooses the one instance of an agent that handles an event. `python/ampmesh/connection/instances.py` does the same. */

import type { Did } from '../../../protocol/brand.ts';
import { hashShare } from '../../../protocol/collections/hash-share.ts';
import { type AttachedAgent, listServing, type Query, unlessAborted } from '../../connection/index.ts';
import type { AgentDefinition, Self } from '../types.ts';

/** Whether an agent is online changes without a notice from the node. */
const listAgeMsMax = 500;

/** The handlers that would run on every replica, although the agent has not said that they should. */
function listUndecidedHandlers(definition: AgentDefinition): readonly string[] {
  if (definition.runOnce !== undefined) return [];

  const { topics = [], onFact, onBelief = {}, onTrace = {} } = definition;
  const counts = {
    topics: topics.length,
    onFact: Number(onFact !== undefined),
    onBelief: Object.keys(onBelief).length,
    onTrace: Object.keys(onTrace).length,
  };
  return Object.entries(counts).flatMap(([kind, count]) => (count > 0 ? kind : []));
}

/** Says why the agent cannot have several replicas, if that is so. */
export function describeUndecided(definition: AgentDefinition): string | undefined {
  const kinds = listUndecidedHandlers(definition);
  if (kinds.length === 0) return undefined;
  return `Every replica of ${definition.name} would handle each event. For one replica, give it \`runOnce: ['${kinds.join("', '")}']\`. For all, as a cache needs, give it \`runOnce: []\`.`;
}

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

  return unlessAborted(agent.directory.read('instances', listInstances, listAgeMsMax), signal);
}
