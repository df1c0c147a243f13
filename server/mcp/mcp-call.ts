/** What an MCP tool is, and what a call of it gets. */
import type { CallToolResult } from '@modelcontextprotocol/server';
import type * as z from 'zod';
import type { Agent } from '../../client/connection/index.ts';
import type { ToolProgress } from '../../client/tools/index.ts';
import type { FileReference } from '../../protocol/messages.ts';
import type { Assistant } from './assistant.ts';
import type { ConnectionLabel } from './connection-label.ts';
import type { LocateFile } from './describe.ts';

export interface McpCall {
  readonly assistant: Assistant;
  readonly agent: Agent;
  readonly label: ConnectionLabel;
  readonly signal: AbortSignal;
  readonly locate: LocateFile;
  /** Send a file of the assistant's machine to the node. */
  attach(path: string): Promise<FileReference>;
  findBaseCommit(): Promise<string | undefined>;
  /** Reports progress. `counts` are the progress numbers of a shared tool. */
  progress(message: string, counts?: Omit<ToolProgress, 'message'>): void;
}

export interface McpTool<Input extends z.ZodObject = z.ZodObject> {
  readonly description: string;
  readonly input: Input;
  readonly isReadOnly?: boolean;
  readonly isDestructive?: boolean;
  /** Answers with lines, or with another server's result. */
  run(input: z.infer<Input>, call: McpCall): Promise<readonly string[] | CallToolResult>;
}
