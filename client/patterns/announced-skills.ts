/** Finds which of a call's skills each agent has announced. A bid that names no skills covers only those. */
import type { Did } from '../../protocol/brand.ts';
import { type Agent, discoverAll } from '../connection/index.ts';
import { fitMin } from '../work/index.ts';

/** Skills by DID. It is plain data, so that a call can be stored. */
export type AnnouncedSkills = Readonly<Record<string, readonly string[]>>;

/** A capability that is less similar than another agent's by this factor matches by coincidence. */
const nearerFactor = 2;

/**
 * @param named the agents that the requester chose itself. If none of them has announced a skill, the requester's choice
 * counts for all of them.
 */
export async function findAnnouncedSkills(
  agent: Agent,
  skills: readonly string[],
  named: readonly Did[] | undefined,
): Promise<AnnouncedSkills> {
  const announced: Record<string, string[]> = {};
  const init = { similarityMin: fitMin, filter: { without: [agent.did] }, among: named };
  for (const { skill, hits: called } of await discoverAll(agent, skills, init)) {
    const best = Math.max(...called.map(({ factors }) => factors.similarity));
    const able = called.filter(({ factors }) => factors.similarity * nearerFactor >= best);
    const instances = able.flatMap((hit) => (hit.instances ?? [hit]).map((one) => one.agent));
    for (const did of able.length > 0 ? new Set(instances) : (named ?? []))
      announced[did] = [...(announced[did] ?? []), skill];
  }
  return announced;
}
