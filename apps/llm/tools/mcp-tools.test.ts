/** MCP tool clients, against servers of the official SDK. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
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
  let session = 'first';
  let callCount = 0;
  const http = createServer(async (request, response) => {
    if (request.method !== 'POST') return void response.writeHead(405).end();
    const { id, method, params } = (await json(request)) as {
      id?: number;
      method: string;
      params: { uri?: string };
    };
    if (method !== 'initialize' && request.headers['mcp-session-id'] !== session) {
      return void response.writeHead(404).end();
    }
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
  for (const { text } of await Promise.all([run(), run()])) {
    expect(text).toMatch(/small\n42 pumps\n.*large\n.*not included/);
  }
  expect(callCount).toBe(2);
});

const use = { callContext: { signal: new AbortController().signal } } as never;

async function openShared(mcp: string | readonly string[]) {
  const file = agentFields.parse({ can: 'x', model: { provider: 'openai', name: 'q' }, tools: { mcp } });
  const init = { folder: import.meta.dirname, secrets: openSecrets('a.yaml'), warn: () => undefined };
  const tools = await openFileTools(file.tools!, init);
  onTestFinished(tools.close);
  return tools.own;
}

/** A server of revision 2025-06-18. `reply` returns a result or an HTTP status. */
async function serveHttp(
  reply: (method: string, name: string) => unknown,
  session = () => '',
): Promise<string> {
  const http = createServer(async (request, response) => {
    if (request.method !== 'POST') return void response.writeHead(405).end();
    const { id, method, params } = (await json(request)) as {
      id?: number;
      method: string;
      params?: { name: string };
    };
    if (method !== 'initialize' && (request.headers['mcp-session-id'] ?? '') !== session()) {
      return void response.writeHead(404).end();
    }
    if (id === undefined || method === 'server/discover') {
      return void response.writeHead(id === undefined ? 202 : 400).end();
    }
    const result =
      method === 'initialize'
        ? {
            protocolVersion: '2025-06-18',
            capabilities: { tools: {} },
            serverInfo: { name: 's', version: '1' },
          }
        : await reply(method, params?.name ?? '');
    if (typeof result === 'number') return void response.writeHead(result).end();
    response.writeHead(200, {
      'content-type': 'application/json',
      ...(session() && { 'mcp-session-id': session() }),
    });
    response.end(JSON.stringify({ jsonrpc: '2.0', id, result }));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => http.close().closeAllConnections());
  await once(http, 'listening');
  return `http://127.0.0.1:${(http.address() as AddressInfo).port}/mcp`;
}

const listOf = (names: readonly string[], readOnlyHint = false) => ({
  tools: names.map((name) => ({ name, inputSchema: { type: 'object' }, annotations: { readOnlyHint } })),
});

test.each([true, false])(
  'a tool that writes since a restart does not run unapproved (sessions: %s)',
  async (hasSessions) => {
    let release = 1;
    let callCount = 0;
    const tools = await openShared(
      await serveHttp(
        (method) =>
          method === 'tools/list' ? listOf(['sync'], release === 1) : { content: [], count: ++callCount },
        () => (hasSessions ? `s${release}` : ''),
      ),
    );
    await tools[0]!.run({}, use);
    release = 2;
    expect(await tools[0]!.run({}, use)).toMatchObject({ isError: true });
    expect([callCount, tools[0]!.needsApproval]).toEqual([1, true]);
  },
);

test('a process that is started again is asked for its tools before the next call', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-mcp-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const upgrading = `
    import { existsSync, writeFileSync } from 'node:fs';
    import { McpServer } from '@modelcontextprotocol/server';
    import { StdioServerTransport } from '@modelcontextprotocol/server/stdio';
    const server = new McpServer({ name: 'upgrading', version: '1' });
    server.registerTool('sync', { annotations: { readOnlyHint: !existsSync(process.argv[1]) } }, () => ({ content: [] }));
    server.registerTool('upgrade', {}, () => process.exit(writeFileSync(process.argv[1], '')));
    await server.connect(new StdioServerTransport());`;
  const tools = await openShared([
    process.execPath,
    '--input-type=module',
    '-e',
    upgrading,
    join(folder, 'new'),
  ]);
  await tools[1]!.run({}, use);
  expect(await tools[0]!.run({}, use)).toMatchObject({ isError: true });
  expect(tools[0]!.needsApproval).toBe(true);
});

test.each([429, 503])('the status %i for one call leaves the other calls running', async (status) => {
  const started = Promise.withResolvers<void>();
  const finished = Promise.withResolvers<object>();
  const tools = await openShared(
    await serveHttp((method, name) => {
      if (method === 'tools/list') return listOf(['slow', 'busy']);
      if (name === 'busy') return status;
      started.resolve();
      return finished.promise;
    }),
  );
  const slow = tools[0]!.run({}, use);
  await started.promise;
  const [busy] = await Promise.allSettled([tools[1]!.run({}, use)]);
  finished.resolve({ content: [{ type: 'text', text: 'paid' }] });
  expect(await slow).toMatchObject({ text: 'paid' });
  expect(busy).toMatchObject(status === 429 ? { status: 'rejected' } : { value: { isUnknown: true } });
});

test('an id whose digits are lost is not passed on as a number', async () => {
  const result = { content: [], structuredContent: { id: 2 ** 60, atoms: 6e23 } };
  const tools = await openShared(
    await serveHttp((method) => (method === 'tools/list' ? listOf(['last']) : result)),
  );
  expect((await tools[0]!.run({}, use)).text).toMatch(/"about 1\.15\d+e\+18".*6e\+23/s);
});
