/** Treats the instances of a deployed or autoscaled agent as one agent. The node has verified each `identity`. */
import type { Did } from '../../protocol/brand.ts';
import type { AttachedAgent } from './queries.ts';

/** The DID under which an agent counts: its lasting identity, or else its own. */
export const identityOf = ({ did, identity }: { readonly did: Did; readonly identity?: Did | undefined }) =>
  identity ?? did;

/** Whether `wanted` is the DID or the name of this agent, or of its identity. */
export function isAddressed(
  { did, name, identity, identityName }: Pick<AttachedAgent, 'did' | 'name' | 'identity' | 'identityName'>,
  wanted: unknown,
): boolean {
  return wanted !== undefined && [did, name, identity, identityName].some((alias) => alias === wanted);
}

/** The agents that a name means. A lasting identity that is online has it before a plain agent, and a server's source last. */
export function listNamed(agents: readonly AttachedAgent[], name: string): AttachedAgent[] {
  const named = agents.filter((agent) => isAddressed(agent, name));
  const lasting = named.filter(({ identity, isOnline }) => identity !== undefined && isOnline);
  const members = named.filter(({ isServeOnly }) => !isServeOnly);
  return [lasting, members].find(({ length }) => length > 0) ?? named;
}

/** The instances that can best take work. An instance that is stopping has withdrawn its capabilities. */
export function listServing(instances: readonly AttachedAgent[]): AttachedAgent[] {
  const rank = ({ isOnline, capabilities }: AttachedAgent) =>
    2 * Number(isOnline) + Number(capabilities.length > 0);
  const best = Math.max(...instances.map(rank));
  return instances.filter((instance) => rank(instance) === best);
}

/** Keeps one instance of each agent. It is drawn at random, which balances their work. */
export function onePerAgent(agents: readonly AttachedAgent[]): AttachedAgent[] {
  return [...Map.groupBy(agents, identityOf).values()].map((instances) => {
    const able = listServing(instances);
    const answering = able.filter(({ verdict }) => verdict === undefined);
    const serving = answering.length > 0 ? answering : able;
    return serving[serving.length === 1 ? 0 : Math.floor(Math.random() * serving.length)]!;
  });
}
