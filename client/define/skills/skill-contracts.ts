/** What a caller without a skill's definition needs to know about it. It is read from the skill's capability. */
import { callsTag, idempotentTag } from '../../../protocol/calls/index.ts';
import { environmentOf } from '../../../protocol/identity/environment.ts';
import { agentSkillTag } from '../../../protocol/own-marks.ts';
import type { Agent, FoundSkill } from '../../connection/index.ts';
import type { SkillInit } from '../types.ts';
import { tagOf } from './define-skill.ts';
import type { JsonSchema } from './json-schema.ts';

export interface SkillContract extends Omit<SkillInit, 'input' | 'output'> {
  /** One of the agents that have the skill. */
  readonly agent: string;
  /**
   * The schemas are absent for text. A schema that is too large for a capability only says that the value is an
   * object.
   */
  readonly schemas: { readonly input?: JsonSchema | undefined; readonly output?: JsonSchema | undefined };
}

/** Followed by the initials of the skill's options, a colon, and the state's name. A record has room for one more tag. */
const formTag = 'amp/form:';
/** Each hit has a whole record. */
const contractsMax = 150;

const anyObjectIf = (isTyped: boolean): JsonSchema | undefined => (isTyped ? { type: 'object' } : undefined);

/** @param hasSchemas the capability holds all of the skill's schemas */
export function listFormTags(skill: SkillInit, hasSchemas: boolean): readonly string[] {
  const options = (['stream', 'live', 'readOnly', 'input', 'output'] as const).filter((name) => skill[name]);
  const tag = `${formTag}${options.map((name) => name[0]).join('')}:${skill.state?.name ?? ''}`;
  return skill.stream || skill.state || skill.readOnly || !hasSchemas ? [tag] : [];
}

/** Whether the record of a skill says that its input has a schema. */
export function isTypedRecord(record: FoundSkill['hits'][number]['record']): boolean {
  const letters = record.tags?.find((tag) => tag.startsWith(formTag))?.split(':')[1] ?? '';
  return Reflect.get(record, 'input') !== undefined || letters.includes('i');
}

/** An LLM agent or a command is no replica of a defined skill that has its name. */
export function preferDefined<
  Hit extends { readonly record: { readonly tags?: readonly string[] | undefined } },
>(hits: readonly Hit[]): readonly Hit[] {
  const defined = hits.filter(({ record }) => !record.tags?.includes(agentSkillTag));
  return defined.length > 0 ? defined : hits;
}

/** Returns one contract for each replica of the skill, or of all skills, in the agent's environment. */
export async function findContracts(agent: Agent, name?: string, environment = environmentOf(agent.name)) {
  const tag = name === undefined ? callsTag : tagOf(name, environment);
  const terms = { limit: name === undefined ? contractsMax : 10, similarityMin: 0, filter: { tags: [tag] } };
  const found: readonly FoundSkill[] = await agent.discover(`${tag} ${callsTag}`, terms);

  const hits = preferDefined(found.flatMap((skill) => skill.hits));
  const contracts = hits.flatMap(({ agent: did, capability, record }): SkillContract | [] => {
    const { text, tags = [], input, output } = record as typeof record & SkillContract['schemas'];
    if (!tags.includes(`skill:${capability}${environment && `~${environment}`}`)) return [];

    const [, letters = '', state] = tags.find((tag) => tag.startsWith(formTag))?.split(':') ?? [];
    return {
      name: capability,
      description: text,
      agent: did,
      schemas: {
        input: input ?? anyObjectIf(letters.includes('i')),
        output: output ?? anyObjectIf(letters.includes('o')),
      },
      stream: letters.includes('s'),
      live: letters.includes('l'),
      readOnly: letters.includes('r'),
      idempotent: tags.includes(idempotentTag),
      ...(state && { state: { name: state } }),
    };
  });
  const isAgentSkill = hits.some(({ record }) => record.tags?.includes(agentSkillTag));
  return { contracts, isComplete: hits.length < terms.limit, isAgentSkill };
}
