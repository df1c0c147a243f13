/** Finds the skills that LLM agents and commands have under their own names. No tool server lists those. */
import type { Agent } from '../../client/connection/index.ts';
import { findContracts, nameSkillAfter, type SkillContract } from '../../client/define/index.ts';
import { runEach } from '../../client/internal.ts';

const lookupsAtOnce = 16;
const hitsMax = 5;

/** @param text describes the wanted work. Without it, all such skills are listed. */
export async function listAgentSkills(agent: Agent, text: string): Promise<readonly SkillContract[]> {
  const fitting =
    text === '' ? undefined : (await agent.discover(text, { limit: hitsMax })).flatMap(({ hits }) => hits);
  if (fitting?.length === 0) return [];

  const agents = await agent.listAgents(fitting?.map((hit) => hit.agent));
  const working = agents.filter(({ isOnline, capabilities }) => isOnline && capabilities.length > 0);
  const names = new Set(working.map(({ name }) => nameSkillAfter(name)));

  // A skill that stands for a whole agent can be found only by its name.
  const skills: SkillContract[] = [];
  await runEach([...names], { concurrency: lookupsAtOnce }, async (name) => {
    const { contracts, isAgentSkill } = await findContracts(agent, name);
    if (isAgentSkill) skills.push(...contracts.slice(0, 1));
  });
  return skills.sort((a, b) => a.name.localeCompare(b.name));
}
