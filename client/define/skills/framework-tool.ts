/** Makes a skill a tool of an LLM framework, without importing one. */
import * as z from 'zod';
import { AmpError, isErrorNamed } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { fail } from '../agent/options.ts';
import { type Caller, callSkill } from '../calling/call-skills.ts';
import type { CallInit, FrameworkTool, SkillInit } from '../types.ts';
import { adapt, toJsonSchema } from './schema.ts';
import { showOutput } from './show-output.ts';

/** A call may wait for a person's approval. */
const timeoutMs = 3_600_000;

export const textInput = z.object({ text: z.string() });

export function toFrameworkTool(
  caller: Caller,
  skill: SkillInit,
  init: CallInit = {},
): FrameworkTool<undefined> {
  if (!('handle' in fieldsOf(skill))) fail('`tool` takes a skill from defineSkill.');
  const inputSchema = skill.input ?? textInput;
  const { $schema: _, ...parameters } =
    toJsonSchema(inputSchema) ?? fail(`The input of ${skill.name} has no JSON Schema.`);

  async function execute(given: unknown): Promise<string> {
    const input =
      skill.input === undefined ? fieldsOf(given).text : adapt(toJsonSchema(skill.input), given, false);
    const items: unknown[] = [];
    const onItem = skill.stream ? (item: unknown) => items.push(item) : undefined;
    try {
      const output = await callSkill(
        caller,
        skill,
        input,
        { onRestart: () => items.splice(0), ...init },
        { chooser: 'llm', onItem, timeoutMsDefault: timeoutMs },
      );
      return showOutput(skill.stream ? items : output);
    } catch (error) {
      if (error instanceof AmpError && !isErrorNamed(error, 'closed')) return `Error: ${error.what}`;
      if (!skill.errors?.some((errorClass) => error instanceof errorClass)) throw error;
      return `${error} ${showOutput({ ...fieldsOf(error) })}`;
    }
  }

  const { name, description } = skill;
  return { name, description, parameters, schema: parameters, inputSchema, strict: false, execute } as never;
}
