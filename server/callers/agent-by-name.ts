/** Resolves an agent's name, as people and models use it, to its DID. */
import { type Agent, type AttachedAgent, onePerAgent } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { isDid } from '../../protocol/identity/did.ts';
import { oneLine } from '../../protocol/models/fence.ts';

/** The most that a node lists at once. */
const listedMax = 1_000;

export async function listAllAgents(agent: Agent): Promise<readonly AttachedAgent[]> {
  return (await agent.askNode({ type: 'query', what: 'agents', limit: listedMax })).items as AttachedAgent[];
}

/**
 * Finds the agent with a name or DID. Names are not unique, so an ambiguous one is an error. @throws AmpError AMP-2201
 */
export async function findAgentByName(agent: Agent, named: string): Promise<AttachedAgent> {
  const wanted = named.trim().toLowerCase();
  const all = await (isDid(named) ? agent.listAgents([named]) : listAllAgents(agent));
  const isWanted = ({ name, identityName }: AttachedAgent) =>
    [name, identityName].some((alias) => alias?.toLowerCase() === wanted);
  const found = listRivals(isDid(named) ? all : all.filter(isWanted));
  if (found.length === 1) return found[0]!;
  const shown = JSON.stringify(oneLine(named, 100));
  if (found.length === 0) {
    throw new AmpError('AMP-2201', `No agent is called ${shown}.${suggestName(wanted, all)}`, {
      isUnknown: true,
    });
  }
  const some = found.slice(0, 10).map(({ did, isOnline }) => `${did} (${isOnline ? 'online' : 'away'})`);
  throw new AmpError('AMP-2201', `${found.length} agents are called ${shown}: ${some.join(', ')}.`);
}

/** The agents that compete for a name. An absent one, such as a copy from development, does not hide a running deployment. */
export function listRivals(named: readonly AttachedAgent[]): readonly AttachedAgent[] {
  const agents = onePerAgent(named);
  const online = agents.filter(({ isOnline }) => isOnline);
  return online.some(({ identity }) => identity !== undefined) ? online : agents;
}

/**
 * Suggests a similar agent name. Only single-word names are used, because names are untrusted and appear here unfenced.
 */
function suggestName(wanted: string, all: readonly AttachedAgent[]): string {
  const names = all.map(({ name = '' }) => name).filter((name) => /^[\p{L}\p{N}@._-]{1,48}$/u.test(name));
  const longer = names.find((name) => name.toLowerCase().startsWith(wanted));
  return suggest(longer ?? wanted, names);
}
