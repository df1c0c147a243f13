/** A tool that an LLM may call, with its rules. */

import * as z from 'zod';
import type { ToolProgress } from '../../../../client/internal.ts';
import type { SharedToolResult } from '../../../../client/tools/index.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import type { CallContext } from '../call-context.ts';
import type { ToolDescription } from '../model.ts';

export interface AgentTool extends ToolDescription {
  /** True if the tool has side effects. A call that a restart interrupted is then not repeated. */
  readonly isWrite: boolean;
  /**
   * The tool's arguments and effects stay inside the job, so private jobs and guests may use it.
   * @default false
   */
  readonly isConfined?: boolean;
  /** If true, each call waits for a person's approval. */
  readonly needsApproval?: boolean;
  /** The price of one call. */
  readonly price?: number | undefined;
  /** A limit per job or task, shared by all tools with this `name`. */
  readonly limit?:
    | { readonly name: string; readonly calls?: number | undefined; readonly cost?: number | undefined }
    | undefined;
  /** Other agents that may call it: all, or these DIDs. */
  readonly sharedWith?: boolean | readonly string[];
  /** Describes a call for the timeline, such as "is reading lease.pdf". @default "calls NAME" */
  describeCall?(input: Readonly<Record<string, unknown>>): string;
  /** Makes each result a source of the answer, which the requester can read. */
  describeSource?(
    input: Readonly<Record<string, unknown>>,
  ): { readonly by: string; readonly place: string } | undefined;
  /** Runs the tool. A thrown error is returned to the model as the result. */
  run(input: Readonly<Record<string, unknown>>, use: ToolUse): ToolResult | Promise<ToolResult>;
}

export interface ToolUse {
  readonly callContext: CallContext;
  /** A key that identifies this call, also after a restart. */
  readonly key: string;
  readonly onProgress?: ((progress: ToolProgress) => void) | undefined;
}

export interface ToolResult {
  readonly text: string;
  /** The structured result for generated code, in the shape that `output` describes. */
  readonly data?: unknown;
  /** For a shared tool: the MCP server's content, with its images. */
  readonly content?: SharedToolResult['content'] | undefined;
  readonly isError?: boolean | undefined;
  /** The call was sent but not answered, so it may have taken effect. */
  readonly isUnknown?: boolean | undefined;
}

/** Every job defines its tools anew, mostly with the same shapes. */
const compiledShapes = new WeakMap<z.ZodRawShape, { schema: z.ZodObject; input: AgentTool['input'] }>();

function compileShape(shape: z.ZodRawShape) {
  const schema = z.object(shape);
  // llama.cpp turns a schema into a grammar, and drops the whole grammar if a text may be long.
  const override = ({ jsonSchema }: { jsonSchema: { maxLength?: number } }) =>
    void delete jsonSchema.maxLength;
  const { $schema: _, ...input } = z.toJSONSchema(schema, { io: 'input', override });
  compiledShapes.set(shape, { schema, input });
  return { schema, input };
}

/** A tool of the agent itself, with checked arguments. */
export function defineTool<Shape extends z.ZodRawShape>(
  head: Pick<AgentTool, 'name' | 'description' | 'isWrite' | 'isConfined'>,
  shape: Shape,
  run: (input: z.infer<z.ZodObject<Shape>>, use: ToolUse) => string | Promise<string>,
): AgentTool {
  const { schema, input } = compiledShapes.get(shape) ?? compileShape(shape);
  return {
    ...head,
    input,
    async run(given, use) {
      const read = schema.safeParse(given);
      if (!read.success) throw new Error(z.prettifyError(read.error));
      return { text: await run(read.data as z.infer<z.ZodObject<Shape>>, use) };
    },
  };
}

/** The first sentence of what it does. */
export function summaryOfTool({ description }: ToolDescription): string {
  return oneLine(description.split(/\.(?:\s|$)/, 1)[0]!, 100);
}
