/** The list of tools, which an assistant pays for in every LLM call. A tool that is not listed can still be called. */
import type { Tool } from '@modelcontextprotocol/server';
import * as z from 'zod';
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import type { McpTool } from './mcp-call.ts';
import { type ShortEntry, shortList } from './short-list.ts';

type Tools = Readonly<Record<string, McpTool>>;

/** Calls are still checked against these, and the error names the limit. */
const unlistedKeywords = [
  'minLength',
  'maxLength',
  'minItems',
  'maxItems',
  'propertyNames',
  'readOnly',
] as const;

export function listTools(tools: Tools, isShort: boolean): Tool[] {
  return Object.entries(tools)
    .filter(([name]) => !isShort || name in shortList)
    .map(([name, tool]) => describeTool(name, tool, isShort ? shortList[name] : {}));
}

/** One tool that describes and calls the others. */
export function createMoreTool(tools: Tools): McpTool {
  const names = Object.keys(tools);
  const input = z.strictObject({ tool: z.string().max(64), arguments: z.looseObject({}).optional() });

  const more: McpTool<typeof input> = {
    description: `Call a further tool: ${names.filter((name) => !(name in shortList)).join(', ')}. Without arguments, shows all arguments of any tool, such as files to attach.`,
    input,
    isDestructive: true,
    async run({ tool: name, arguments: given }, call) {
      if (!names.includes(name)) {
        throw new AmpError('AMP-1502', `There is no tool "${name}".${suggest(name, names)}`);
      }
      const tool = tools[name]!;
      const usage = JSON.stringify(describeTool(name, tool));
      if (given === undefined) {
        return [usage, 'It has not run. To run it, give `arguments`, even if that is {}.'];
      }

      const read = tool.input.safeParse(given);
      if (!read.success) throw new AmpError('AMP-1502', `${z.prettifyError(read.error)}\n${usage}`);
      return tool.run(read.data, call);
    },
  };
  return more;
}

function describeTool(name: string, tool: McpTool, { summary, leftOut = [] }: ShortEntry = {}): Tool {
  const { description, input, isReadOnly = false, isDestructive = false } = tool;
  const shape = Object.fromEntries(Object.entries(input.shape).filter(([field]) => !leftOut.includes(field)));

  // The dialect is MCP's default.
  const { $schema: _, ...inputSchema } = z.toJSONSchema(z.object(shape), {
    io: 'input',
    override({ jsonSchema }) {
      for (const keyword of unlistedKeywords) delete jsonSchema[keyword];
      if (summary !== undefined) delete jsonSchema.description;
      if (jsonSchema.additionalProperties === false) delete jsonSchema.additionalProperties;
      if (jsonSchema.minimum === 0) delete jsonSchema.minimum;
      if (jsonSchema.maximum === Number.MAX_SAFE_INTEGER) delete jsonSchema.maximum;
    },
  });

  const annotations = { readOnlyHint: isReadOnly, destructiveHint: isDestructive };
  return {
    name,
    description: summary ?? description,
    inputSchema: inputSchema as Tool['inputSchema'],
    annotations,
  };
}
