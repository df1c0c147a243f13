/** Finds the agents that the lower layer calls for a skill. */
import type { Did } from '../../../protocol/brand.ts';
import { type Agent, discoverAll } from '../../connection/index.ts';
import { fitMin } from '../../work/index.ts';
import type { SkillReplica } from '../calling/directory.ts';

export interface FoundBidders {
  readonly workers: readonly SkillReplica[];
  /** By agent. A bid that names no skills covers only these. */
  readonly announced: ReadonlyMap<Did, readonly string[]>;
}

/** The nearest agents are called even if they fit badly, because they decide for themselves. */
const nearestCount = 8;
/** A capability that is less similar than another agent's by this factor matches by coincidence. */
const nearerFactor = 2;

/**
 * @param named the agents that the requester chose. If none of them has announced a skill, that choice counts for all.
 * @param winner has won this work before, so it is called whatever it has announced
 */
export async function findBidders(
  agent: Agent,
  skills: readonly string[],
  named: readonly Did[] | undefined,
  winner?: Did,
): Promise<FoundBidders> {
  const called = new Set(named);
  const announced = new Map<Did, readonly string[]>();
  const reputations = new Map<Did, number | undefined>();

  for (const { skill, hits } of await discoverAll(agent, skills, {
    filter: { without: [agent.did] },
    among: named,
  })) {
    const fitting = hits.filter(({ factors }) => factors.similarity >= fitMin);
    const best = Math.max(...fitting.map(({ factors }) => factors.similarity));
    const able = fitting.filter(({ factors }) => factors.similarity * nearerFactor >= best);
    const instances = able.flatMap((hit) => (hit.instances ?? [hit]).map((instance) => instance.agent));

    for (const did of able.length > 0 ? new Set(instances) : (named ?? [])) {
      announced.set(did, [...(announced.get(did) ?? []), skill]);
    }
    for (const hit of hits.toReversed()) reputations.set(hit.agent, hit.factors.because.reputationMean);
    if (named === undefined) {
      for (const hit of [...hits.slice(0, nearestCount), ...fitting]) called.add(hit.agent);
    }
  }

  if (winner !== undefined) {
    called.add(winner);
    announced.set(winner, skills);
  }
  called.delete(agent.did);
  const listed = called.size === 0 ? [] : await agent.listAgents([...called]);
  const known = new Map(listed.map((attachedAgent) => [attachedAgent.did, attachedAgent]));
  const workers = [...called].map((did) => ({
    did,
    name: known.get(did)?.name ?? did,
    readsText: false,
    reputation: reputations.get(did),
  }));
  return { workers, announced };
}
