/** An MCP server on stdio, with a tool that looks up a part. */
import { McpServer } from '@modelcontextprotocol/server';
import { StdioServerTransport } from '@modelcontextprotocol/server/stdio';
import * as z from 'zod';

const server = new McpServer({ name: 'stock', version: '1' });

server.registerTool(
  'find_part',
  { inputSchema: z.object({ query: z.string(), limit: z.number() }), annotations: { readOnlyHint: true } },
  ({ query }) => ({
    content: [{ type: 'text', text: query === 'fan-204' ? 'fan-204 was built into host-17' : 'None.' }],
  }),
);
await server.connect(new StdioServerTransport());
