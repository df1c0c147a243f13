/** A tool that an LLM may call, with its rules. */
import * as z from 'zod';
import { oneLine } from '../../../protocol/fence.ts';
import type { CallContext } from '../call-context.ts';
import type { ToolDescription } from '../model.ts';

export interface AgentTool extends ToolDescription {
  /** It changes something: a call that a restart interrupted is not made again. */
  readonly isWrite: boolean;
  /** Each call waits for a person. */
  readonly needsApproval?: boolean;
  /** Of one call. */
  readonly price?: number | undefined;
  /** What all tools of this `name` may use in one job or task. */
  readonly limit?:
    | { readonly name: string; readonly calls?: number | undefined; readonly cost?: number | undefined }
    | undefined;
  /** Other agents that may call it: all, or these DIDs. */
  readonly sharedWith?: boolean | readonly string[];
  /** Runs the tool. A thrown error is returned to the model as the result. */
  run(input: Readonly<Record<string, unknown>>, use: ToolUse): ToolResult | Promise<ToolResult>;
}

export interface ToolUse {
  readonly callContext: CallContext;
  /** Names this one call, also after a restart. */
  readonly key: string;
}

export interface ToolResult {
  readonly text: string;
  /** For programs, as `output` describes it. */
  readonly data?: unknown;
  readonly isError?: boolean | undefined;
  /** The call was sent but not answered, so it may have taken effect. */
  readonly isUnknown?: boolean | undefined;
}

/** A tool of the agent itself, with checked arguments. */
export function defineTool<Shape extends z.ZodRawShape>(
  head: Pick<AgentTool, 'name' | 'description' | 'isWrite'>,
  shape: Shape,
  run: (input: z.infer<z.ZodObject<Shape>>, use: ToolUse) => string | Promise<string>,
): AgentTool {
  const schema = z.object(shape);
  const { $schema: _, ...input } = z.toJSONSchema(schema, { io: 'input' });
  return {
    ...head,
    input,
    async run(given, use) {
      const read = schema.safeParse(given);
      if (!read.success) throw new Error(z.prettifyError(read.error));
      return { text: await run(read.data, use) };
    },
  };
}

/** The first sentence of what it does. */
export function summaryOfTool({ description }: ToolDescription): string {
  return oneLine(description.split(/\.(?:\s|$)/, 1)[0]!, 100);
}
