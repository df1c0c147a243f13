/** An MCP server on stdio. It appends each call to the file that its first argument names, and has as many further tools as the second says. */
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { McpServer } from '@modelcontextprotocol/server';
import { StdioServerTransport } from '@modelcontextprotocol/server/stdio';
import * as z from 'zod';

const [log = '', furtherCount = 0] = process.argv.slice(2);
const record = (line: string) => appendFileSync(log, `${line}\n`);
const server = new McpServer({ name: 'tickets', version: '1' });
const reads = { annotations: { readOnlyHint: true } };
const text = (said: string) => ({ content: [{ type: 'text' as const, text: said }] });

server.registerTool(
  'create-ticket',
  { description: 'Opens a support ticket', inputSchema: z.object({ title: z.string() }) },
  ({ title }) => {
    record(`create ${title}`);
    return text(`Opened "${title}".`);
  },
);
server.registerTool('chart', { description: 'Draws a picture of the backlog', ...reads }, () => ({
  content: [{ type: 'image', mimeType: 'image/png', data: 'A'.repeat(1_000_000) }],
  structuredContent: { open: 7 },
}));
server.registerTool('status', { description: 'Tells whether the printer works', ...reads }, () =>
  text(`The printer has error zq4711. ${process.env.TOKEN}`),
);
server.registerTool('broken', { description: 'Always fails', ...reads }, () => ({
  ...text('No such queue.'),
  isError: true,
}));
server.registerTool('export', { description: 'Exports everything, slowly', ...reads }, async ({ mcpReq }) => {
  const params = {
    progressToken: mcpReq._meta!.progressToken!,
    progress: 3,
    total: 10,
    message: 'Exporting',
  };
  await mcpReq.notify({ method: 'notifications/progress', params });
  await once(mcpReq.signal, 'abort');
  record('cancelled');
  return text('Cancelled.');
});
server.registerTool('crash', { description: 'Ends the process' }, () => {
  record('crash');
  process.exit(1);
});
for (let at = 0; at < Number(furtherCount); at += 1) {
  const description =
    at === Number(furtherCount) - 1 ? 'Translates a poem into French' : `Reads gauge number ${at}`;
  server.registerTool(`further_${at}`, { description, ...reads }, () => text(String(at)));
}
await server.connect(new StdioServerTransport());
