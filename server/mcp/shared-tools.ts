/** Two MCP tools for all shared tools of the mesh, so that hundreds of them do not fill an assistant's context. */
import type { CallToolResult } from '@modelcontextprotocol/server';
import * as z from 'zod';
import { callTool, describeFoundTools, matchTools } from '../../client/tools/index.ts';
import { fenceText } from '../../protocol/models/fence.ts';
import type { McpCall } from './mcp-call.ts';

/** Many clients end a call after a minute without progress. */
const heartbeatMs = 15_000;

const searchInput = z.strictObject({
  query: z.string().trim().min(1).max(2_000),
  limit: z.int().min(1).max(20).optional(),
});
const callInput = z.strictObject({
  id: z.string().min(1).max(300),
  arguments: z.record(z.string(), z.unknown()).optional(),
});

export const sharedTools = {
  search_tools: {
    description: 'Find the skills of the team’s agents, and the tools of its MCP servers, by what they do.',
    input: searchInput,
    isReadOnly: true,
    async run({ query, limit }: z.infer<typeof searchInput>, { agent, signal }: McpCall) {
      const problems: string[] = [];
      const found = await matchTools(agent, [query], {
        limit,
        forLlm: true,
        signal,
        onProblem: (problem) => problems.push(problem),
      });
      const text = describeFoundTools(found);
      return [found.length === 0 ? text : fenceText({ origin: 'descriptions of tools', text }), ...problems];
    },
  },
  call_tool: {
    description: 'Call a skill or tool that search_tools found.',
    input: callInput,
    isDestructive: true,
    async run(
      { id, arguments: input = {} }: z.infer<typeof callInput>,
      { agent, signal, progress }: McpCall,
    ) {
      let last = `${id} is running`;
      const timer = setInterval(() => progress(last, {}), heartbeatMs);
      try {
        return (await callTool(agent, id, input, {
          signal,
          forLlm: true,
          onProgress({ message, ...counts }) {
            last = message ?? last;
            progress(last, counts);
          },
        })) as CallToolResult;
      } finally {
        clearInterval(timer);
      }
    },
  },
};
