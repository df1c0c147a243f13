/** Helps the CLI and the web UI to show the records of rated skills. This file loads no schema, because `ampmesh status` must start quickly. */
import type { SkillRecord } from './rated-work.ts';

/** The name under which an operator resets it, such as `draft~staging`. */
export function nameRecord({ name, environment }: SkillRecord): string {
  return environment === '' ? name : `${name}~${environment}`;
}

export const nameRatedAgent = ({ agent, agentName }: SkillRecord) => agentName ?? `…${agent.slice(-8)}`;

/** Whether an agent's general record counts only finished parts, and so would contradict its ratings beside it. */
export function isSuperseded(
  { name, sources }: { readonly name: string; readonly sources: object },
  rated: readonly SkillRecord[],
): boolean {
  return (
    Object.keys(sources).every((key) => key === 'finished') &&
    rated.some((record) => record.agentName === name)
  );
}
