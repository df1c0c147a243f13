/**
 * Agents as objects with typed skills and handlers. Each part is a thin layer over the functions of the other modules.
 *
 * @example
 * export const counter = defineAgent({ name: 'counter', skills: [count.handle(({ text }) => ({ words: 3 }))] });
 */
export { callByMail } from './call-by-mail.ts';
export { defineAgent } from './define-agent.ts';
export { defineSkill, defineTopic } from './define-skill.ts';
export { defineSource, type SourceInit } from './define-source.ts';
export { aFunction, checkOptions, fail } from './options.ts';
export { hasState, type RunningAgent, type StartAgentsInit, startAgents } from './start-agents.ts';
export type {
  AgentDefinition,
  Ballot,
  Graph,
  GraphClaim,
  KeyedWork,
  Self,
  Skill,
  SkillWork,
  StateInit,
  Topic,
  Traces,
  VoteResult,
} from './types.ts';
