/** Answers `listTools` and `callTool` with an agent's skills, as a shared MCP server does. */
import { describeError } from '../../calls/index.ts';
import { type Agent, identify } from '../../connection/index.ts';
import { toolRequestSchema } from '../../tools/index.ts';
import { mayUse, type SkillRequest, type SkillRunner } from '../serving/run-skill.ts';
import type { SkillInit } from '../types.ts';
import { llmRuleOf } from './define-skill.ts';
import { textInput } from './framework-tool.ts';
import { toJsonSchema } from './schema.ts';
import { showOutput } from './show-output.ts';

/** The schema of a result's `structuredContent`. */
function describeOutput({ output, stream }: SkillInit) {
  const items = toJsonSchema(output);
  if (items === undefined) return {};
  return {
    outputSchema: stream ? { type: 'object', properties: { items: { type: 'array', items } } } : items,
  };
}

export function serveSkillTools(agent: Agent, skills: readonly SkillRunner[]) {
  return async (request: SkillRequest): Promise<unknown> => {
    const { credential, names, call, isProgram } = toolRequestSchema.parse(request.value);
    const [caller] = await identify(agent, [{ agent: request.from, credential }]);
    // A request that does not say who chose it counts as an LLM's.
    const chooser = isProgram === true && request.chooser === undefined ? undefined : 'llm';
    const usable = skills.filter(
      ({ skill }) => mayUse(skill, caller!) && (chooser === undefined || llmRuleOf(skill) !== 'hide'),
    );
    if (call === undefined) {
      return usable
        .filter(({ skill }) => names?.includes(skill.name) ?? true)
        .map(({ skill }) => ({
          name: skill.name,
          description: skill.description,
          inputSchema: { type: 'object', ...toJsonSchema(skill.input ?? textInput) },
          ...describeOutput(skill),
          isReadOnly: skill.readOnly === true,
          needsApproval: chooser === 'llm' && llmRuleOf(skill) === 'approve',
        }));
    }
    try {
      const called = usable.find(({ skill }) => skill.name === call.name);
      if (called === undefined) throw new Error(`There is no tool "${call.name}" for you.`);
      const value = called.skill.input === undefined ? (call.input.text ?? call.input) : call.input;
      const output = await called.run({
        ...request,
        value,
        credential,
        chooser,
        checked: false,
        emit: undefined,
      });
      const text = showOutput(output);
      return {
        content: [{ type: 'text', text }],
        ...(called.skill.output && {
          structuredContent: JSON.parse(called.skill.stream ? `{"items":${text}}` : text),
        }),
      };
    } catch (error) {
      return { content: [{ type: 'text', text: describeError(error).message }], isError: true };
    }
  };
}
