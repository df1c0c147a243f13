/** Finds the sources that an incomplete roster lacks. A search is complete only with the gossip index. */
import type { Agent, AttachedAgent } from '../../../client/connection/index.ts';
import { isSameEnvironment } from '../../../protocol/identity/environment.ts';
import { type Machine, type MachineSource, nameMachines } from '../../../protocol/machines/index.ts';
import { documentsCapability } from '../../../protocol/own-marks.ts';
import { sourceSkill } from '../../../protocol/sources/index.ts';

interface MachineList {
  readonly machines: readonly Machine[];
  readonly gap: string | undefined;
}

const hitsMax = 1_000;

/** Returns the machines of the roster, with what the search adds. */
export async function searchMachines(agent: Agent, roster: MachineList): Promise<MachineList> {
  const init = { limit: hitsMax, similarityMin: 0 };
  const [{ items }, ...found] = await Promise.all([
    agent.query('agents'),
    agent.discover(documentsCapability.text, { ...init, needs: { tags: documentsCapability.tags } }),
    agent.discover(sourceSkill.description, {
      ...init,
      needs: { tags: [sourceSkill.tag] },
      eachInstance: true,
    }),
  ]);
  const agents = new Map((items as readonly AttachedAgent[]).map((item) => [item.did, item]));
  const online = found
    .flat()
    .flatMap(({ hits }) => hits)
    .map(({ agent: did, node, capability, record }) => ({
      node,
      agent: did,
      name: agents.get(did)?.name ?? did.slice(-8),
      capability,
      tags: record.tags ?? [],
      guarantees: record.guarantees ?? [],
      isHidden: Array.isArray(record.audience),
      isOnline: true,
    }));

  const known = new Map(roster.machines.map((machine) => [machine.node, machine]));
  const further = [...online, ...listOffline(agent, [...agents.values()])].filter(
    (owner) => !known.get(owner.node)?.sources.some((listed) => listed.agent === owner.agent),
  );
  const byNode = Map.groupBy(further, ({ node }) => node as string);
  const names = nameMachines(new Map([...byNode.keys()].map((node) => [node, undefined])));
  for (const [node, sources] of byNode) {
    const machine = known.get(node) ?? { node, name: names.get(node)!, labels: [], sources: [] };
    known.set(node, { ...machine, sources: [...machine.sources, ...sources] });
  }

  return { machines: [...known.values()], gap: roster.gap };
}

/** Nodes remember an agent for a day after it left. */
function listOffline(
  asker: Agent,
  agents: readonly AttachedAgent[],
): (MachineSource & { readonly node: string })[] {
  const running = new Set(agents.flatMap(({ name, isOnline }) => (isOnline ? name : [])));
  return agents
    .filter(({ isOnline }) => !isOnline)
    .flatMap(({ did, name, node, capabilities }) => {
      const common = { node, agent: did, name, guarantees: [], isOnline: false };
      const isCode =
        capabilities.includes(sourceSkill.description) &&
        isSameEnvironment(asker, { name }) &&
        !running.has(name);
      return [
        ...(capabilities.includes(documentsCapability.text) ? [{ ...common, ...documentsCapability }] : []),
        ...(isCode
          ? [{ ...common, capability: `${sourceSkill.prefix}${name}`, tags: [sourceSkill.tag] }]
          : []),
      ];
    });
}
