/**
 * Code mode: the model sees its tools as typed functions and calls them from one program. Only the program's return
 * value enters the prompt.
 */
import * as z from 'zod';
import { digestJson } from '../journal.ts';
import { countTokens } from '../prompt.ts';
import type { CallTool } from './guard-tools.ts';
import { type AgentTool, defineTool, summaryOfTool, type ToolResult } from './tool.ts';

/** Runs the body of an async function whose only way out is `tools`. Resolves with what it returns, as text. */
export type Sandbox = (program: {
  readonly code: string;
  readonly tools: readonly string[];
  call(name: string, input: unknown): Promise<ToolResult>;
  readonly signal: AbortSignal;
}) => Promise<string>;

/** If the tools' type declarations exceed this size (about 20 tools), the model looks them up on demand. */
const declaredTokensMax = 1_200;
const typeDepthMax = 6;

export function createCodeTools(
  tools: readonly AgentTool[],
  sandbox: Sandbox,
  callTool: CallTool,
): readonly AgentTool[] {
  const names = tools.map(({ name }) => name);
  const declared = tools.map((tool) => `${declareTool(tool)} // ${summaryOfTool(tool)}`).join('\n');
  const description = [
    'Run JavaScript, the body of an async function. You see only what it returns, so filter and sum up in it.',
    'It has no files, network, imports or timers; only these functions, which throw when they fail:',
    countTokens(declared) <= declaredTokensMax
      ? declared
      : `tools.NAME(input) for ${names.join(', ')}. describe_tools gives their types.`,
  ].join('\n');
  const runCode = defineTool(
    { name: 'run_code', description, isWrite: false },
    { code: z.string() },
    ({ code }, { callContext, key }) => {
      // After a restart the program runs again, and its n-th equal call finds the result of the n-th before.
      const counts = new Map<string, number>();
      return sandbox({
        code,
        tools: names,
        signal: callContext.signal,
        call(name, input) {
          const digest = digestJson([name, input]);
          counts.set(digest, (counts.get(digest) ?? 0) + 1);
          return callTool(
            tools,
            { name, input },
            { callContext, key: `${key} ${digest} ${counts.get(digest)}` },
          );
        },
      });
    },
  );
  const describe = defineTool(
    {
      name: 'describe_tools',
      description: 'Types and full descriptions of functions for run_code.',
      isWrite: false,
    },
    { names: z.array(z.string()) },
    (asked) =>
      asked.names
        .map((name) => {
          const tool = tools.find((agentTool) => agentTool.name === name.replace(/^tools\./, ''));
          return tool === undefined
            ? `There is no ${name}.`
            : `${declareTool(tool)}\n${tool.description}\n${JSON.stringify(tool.input)}`;
        })
        .join('\n\n'),
  );
  return tools.length === 0 ? [runCode] : [runCode, describe];
}

function declareTool({ name, input, output }: AgentTool): string {
  return `tools.${name}(input: ${typeOf(input, 0)}): Promise<${output === undefined ? 'string' : typeOf(output, 0)}>`;
}

const schemaFields = z
  .object({
    type: z.union([z.string(), z.array(z.string())]),
    enum: z.array(z.unknown()),
    const: z.unknown(),
    anyOf: z.array(z.unknown()),
    oneOf: z.array(z.unknown()),
    items: z.unknown(),
    properties: z.record(z.string(), z.unknown()),
    required: z.array(z.string()),
  })
  .partial();

/** A JSON Schema as TypeScript, which takes a fraction of its tokens. */
function typeOf(given: unknown, depth: number): string {
  const schema = schemaFields.safeParse(given).data;
  if (schema === undefined || depth > typeDepthMax) return 'unknown';
  const inner = (child: unknown) => typeOf(child, depth + 1);
  const values = schema.const === undefined ? schema.enum : [schema.const];
  const choices = values?.map((value) => JSON.stringify(value)) ?? (schema.anyOf ?? schema.oneOf)?.map(inner);
  if (choices !== undefined) return choices.join(' | ');
  if (schema.type === 'array') return `Array<${inner(schema.items)}>`;
  if (schema.properties === undefined) {
    return [schema.type ?? 'unknown'].flat().join(' | ').replace('integer', 'number');
  }
  const fields = Object.entries(schema.properties).map(
    ([name, property]) => `${name}${schema.required?.includes(name) ? '' : '?'}: ${inner(property)}`,
  );
  return `{ ${fields.join('; ')} }`;
}
