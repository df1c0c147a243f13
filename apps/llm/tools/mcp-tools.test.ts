/** MCP tool clients, against servers of the official SDK. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { toNodeHandler } from '@modelcontextprotocol/node';
import { createMcpHandler, McpServer } from '@modelcontextprotocol/server';
import { expect, onTestFinished, test } from 'vitest';
import { guardTools } from '../agent/tools/guard-tools.ts';
import { agentFields } from '../agent-file/agent-fields.ts';
import { openSecrets } from '../agent-file/read-agent-file.ts';
import { openFileTools } from './file-tools.ts';
import { openMcpTools } from './mcp-tools.ts';

const server = `
import { McpServer } from '@modelcontextprotocol/server';
import { StdioServerTransport } from '@modelcontextprotocol/server/stdio';
const server = new McpServer({ name: 'slow', version: '1' });
server.registerTool('silent', {}, () => new Promise(() => {}));
server.registerTool('dying', {}, () => process.exit(1));
server.registerTool('working', {}, async ({ mcpReq }) => {
  const progressToken = mcpReq._meta?.progressToken;
  for (let progress = 1; progress <= 25; progress++) {
    await new Promise((resolve) => setTimeout(resolve, 100));
    if (progressToken !== undefined) await mcpReq.notify({ method: 'notifications/progress', params: { progressToken, progress } });
  }
  return { content: [{ type: 'text', text: 'paid' }] };
});
await server.connect(new StdioServerTransport());`;

test('progress extends the timeout, and an unanswered call has an unknown outcome', async () => {
  const entry = { mcp: [process.execPath, '--input-type=module', '-e', server], timeout: '2s' };
  const file = agentFields.parse({ can: 'x', model: { provider: 'openai', name: 'q' }, tools: entry });
  const { tools, close } = await openMcpTools(file.tools![0]!, import.meta.dirname, openSecrets('a.yaml'));
  onTestFinished(close);
  const outcomes: Record<string, string> = {};
  const callTool = guardTools({
    journal: { load: () => undefined, save: () => undefined },
    budget: { reserve: () => ({ settle: () => undefined }) },
    audit: async ({ name, outcome }: { name: string; outcome: string }) =>
      Object.assign(outcomes, { [name]: outcome }),
  } as never);
  const callContext = { signal: new AbortController().signal } as never;
  const call = (name: string, input = {}) => callTool(tools, { name, input }, { callContext, key: name });
  const [working, silent] = await Promise.all([call('working'), call('silent')]);
  await call('dying');
  expect(outcomes).toEqual({ working: 'done', silent: 'unknown', dying: 'unknown' });
  expect([working.text, silent.text]).toEqual(['paid', expect.stringContaining('may or may not')]);
  expect((await call('working', { order: JSON.parse('4820117365509923417') })).text).toContain('as a string');
});

const modernServer = `
import { McpServer } from '@modelcontextprotocol/server';
import { serveStdio } from '@modelcontextprotocol/server/stdio';
serveStdio(() => {
  const server = new McpServer({ name: 'modern', version: '1' });
  server.registerTool('greet', {}, () => ({ content: [{ type: 'text', text: 'hello' }] }));
  return server;
}, { legacy: 'reject' });`;

test('a server that speaks only revision 2026-07-28 can be used', async () => {
  const entry = { mcp: [process.execPath, '--input-type=module', '-e', modernServer] };
  const file = agentFields.parse({ can: 'x', model: { provider: 'openai', name: 'q' }, tools: entry });
  const { tools, close } = await openMcpTools(file.tools![0]!, import.meta.dirname, openSecrets('a.yaml'));
  onTestFinished(close);
  const context = { callContext: { signal: new AbortController().signal } } as never;
  expect(await tools[0]!.run({}, context)).toMatchObject({ text: 'hello' });
});

test('a server that speaks only revision 2026-07-28 can be used over HTTP', async () => {
  function build(): McpServer {
    const modern = new McpServer({ name: 'modern', version: '1' });
    modern.registerTool('greet', {}, () => ({ content: [{ type: 'text', text: 'hello' }] }));
    return modern;
  }
  const handle = toNodeHandler(createMcpHandler(build, { legacy: 'reject' }));
  const http = createServer((request, response) => void handle(request as never, response)).listen(
    0,
    '127.0.0.1',
  );
  onTestFinished(() => http.close().closeAllConnections());
  await once(http, 'listening');
  const entry = { mcp: `http://127.0.0.1:${(http.address() as AddressInfo).port}/mcp` };
  const file = agentFields.parse({ can: 'x', model: { provider: 'openai', name: 'q' }, tools: entry });
  const { tools, close } = await openMcpTools(file.tools![0]!, import.meta.dirname, openSecrets('a.yaml'));
  onTestFinished(close);
  const context = { callContext: { signal: new AbortController().signal } } as never;
  expect(await tools[0]!.run({}, context)).toMatchObject({ text: 'hello' });
});

const changingServer = (legacy: string) => `
import { McpServer } from '@modelcontextprotocol/server';
import { serveStdio } from '@modelcontextprotocol/server/stdio';
serveStdio(() => {
  const server = new McpServer({ name: 'changing', version: '1' });
  const done = { content: [{ type: 'text', text: 'done' }] };
  const login = server.registerTool('login', { annotations: { readOnlyHint: true } }, () => {
    server.registerTool('pay', {}, () => done);
    login.remove();
    return done;
  });
  return server;
}, { legacy: '${legacy}' });`;

test.each(['serve', 'reject'])(
  'tools follow list_changed, and a new tool that writes needs approval (legacy: %s)',
  async (legacy) => {
    const entry = { mcp: [process.execPath, '--input-type=module', '-e', changingServer(legacy)] };
    const file = agentFields.parse({ can: 'x', model: { provider: 'openai', name: 'q' }, tools: entry });
    const init = { folder: import.meta.dirname, secrets: openSecrets('a.yaml'), warn: () => undefined };
    const tools = await openFileTools(file.tools!, init);
    onTestFinished(tools.close);
    await tools.own[0]!.run({}, { callContext: { signal: new AbortController().signal } } as never);
    await expect.poll(() => tools.own).toMatchObject([{ name: 'pay', needsApproval: true }]);
  },
);

test('a call survives the restart of an HTTP server, runs once, and carries the content of its resource links', async () => {
  let [session, callCount] = ['first', 0];
  const http = createServer(async (request, response) => {
    if (request.method !== 'POST') return void response.writeHead(405).end();
    const { id, method, params } = (await json(request)) as {
      id?: number;
      method: string;
      params: { uri?: string };
    };
    if (method !== 'initialize' && request.headers['mcp-session-id'] !== session)
      return void response.writeHead(404).end();
    if (id === undefined) return void response.writeHead(202).end();
    callCount += Number(method === 'tools/call');
    const result = {
      initialize: {
        protocolVersion: '2025-06-18',
        capabilities: { tools: {}, resources: {} },
        serverInfo: { name: 's', version: '1' },
      },
      'tools/list': { tools: [{ name: 'report', inputSchema: { type: 'object' } }] },
      'tools/call': {
        content: ['small', 'large'].map((name) => ({ type: 'resource_link', name, uri: `report://${name}` })),
      },
      'resources/read': {
        contents: [
          { uri: params?.uri, text: params?.uri === 'report://small' ? '42 pumps' : 'x'.repeat(2 ** 20) },
        ],
      },
    }[method];
    response.writeHead(200, { 'content-type': 'application/json', 'mcp-session-id': session });
    response.end(JSON.stringify({ jsonrpc: '2.0', id, result }));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => http.close().closeAllConnections());
  await once(http, 'listening');
  const entry = { mcp: `http://127.0.0.1:${(http.address() as AddressInfo).port}/mcp` };
  const file = agentFields.parse({ can: 'x', model: { provider: 'openai', name: 'q' }, tools: entry });
  const { tools, close } = await openMcpTools(file.tools![0]!, '.', openSecrets('a.yaml'));
  onTestFinished(close);
  session = 'second';
  const run = () => tools[0]!.run({}, { callContext: { signal: new AbortController().signal } } as never);
  for (const { text } of await Promise.all([run(), run()]))
    expect(text).toMatch(/small\n42 pumps\n.*large\n.*not included/);
  expect(callCount).toBe(2);
});
