/** The official conformance suite and the Inspector's command line, on a real node, over stdio and HTTP. */
import { writeFileSync } from 'node:fs';
import { request as forward, type IncomingMessage, type RequestListener } from 'node:http';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { beforeAll, describe, expect, test } from 'vitest';
import { mcpToolRules } from '../../../node/permissions/integration-operations.ts';
import { ampmesh, fromRoot, useIntegrationMesh } from '../../harness/integration-mesh.ts';

const { mesh, envFor, launch, serve } = useIntegrationMesh();
const kit = (path: string) => [process.execPath, fromRoot(`node_modules/@modelcontextprotocol/${path}`)];

/** Scenarios that do not apply to this server, by reason. All others must pass. */
const skipped = {
  'no tool gives media, logs, samples or elicits':
    /^tools-call-(image|audio|embedded|mixed|with-logging|sampling)|elicitation/,
  "wants the very output of the suite's sample server": /with-progress|read-binary|templates-read/,
  'neither prompts nor subscriptions are offered': /^prompts-|subscribe$/,
  'needs sessions, and HTTP has none here': /^server-sse-/,
};
const aboutHttp = ['dns-rebinding-protection'];
const aboutBoth = [
  ...['server-initialize', 'logging-set-level', 'ping', 'tools-list', 'resources-list'],
  ...['tools-call-simple-text', 'tools-call-error', 'resources-read-text', 'completion-complete'],
];

/** The suite asks for tools and resources by the names of its sample server. Its requests get ours; answers are untouched. */
const ourParams: Readonly<Record<string, object>> = {
  test_simple_text: { name: 'find_agents' },
  test_error_handling: { name: 'job', arguments: { id: 'none' } },
  'test://static-text': { uri: 'ampmesh://agents' },
  'completion/complete': {
    ref: { type: 'ref/resource', uri: 'ampmesh://jobs/{id}/timeline' },
    argument: { name: 'id', value: '' },
  },
};

async function readRequest(request: IncomingMessage) {
  const message = (await json(request)) as { id?: unknown; method: string; params?: Record<string, string> };
  const { method, params } = message;
  return { ...message, params: ourParams[params?.name ?? params?.uri ?? method] ?? params };
}

beforeAll(async () => {
  await mesh.attach(await mesh.start(), 'baker', [{ text: 'Bakes bread' }]);
});

/** The suite cannot send a token. This adds one. */
const withToken: RequestListener = async (request, response) => {
  const { httpUrl, agentToken } = mesh.nodes[0]!;
  const body = request.method === 'POST' ? JSON.stringify(await readRequest(request)) : '';
  const headers = {
    ...request.headers,
    'content-length': Buffer.byteLength(body),
    authorization: `Bearer ${agentToken}`,
  };
  const passed = forward(`${httpUrl}/mcp`, { method: request.method, headers, agent: false }, (answer) =>
    answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
  );
  passed.end(body).on('error', () => response.destroy());
};

/** The suite speaks HTTP only. This carries each message to the command's stdin, and its answer back. */
function throughStdio(): RequestListener {
  const { stdin, stdout } = launch([...ampmesh, 'mcp', '--name', 'conformance']).child;
  const waiting = new Map<unknown, (line: string) => void>();
  createInterface({ input: stdout }).on('line', (line) => waiting.get(JSON.parse(line).id)?.(line));
  return async (request, response) => {
    if (request.method !== 'POST') return void response.writeHead(405).end();
    const message = await readRequest(request);
    if (message.id === undefined) response.writeHead(202).end();
    else waiting.set(message.id, (line) => response.setHeader('content-type', 'application/json').end(line));
    stdin.write(`${JSON.stringify(message)}\n`);
  };
}

describe.concurrent.each(['stdio', 'HTTP'])('over %s', (way) => {
  test('the conformance suite passes', async () => {
    const url = await serve(way === 'HTTP' ? withToken : throughStdio());
    const { stdout } = await launch([...kit('conformance/dist/index.js'), 'server', '--url', url]).ended;
    const judged = [...stdout.matchAll(/^\S+ ([\w-]+): (\d+) passed, (\d+) failed$/gm)]
      .filter(([, name]) => !Object.values(skipped).some((names) => names.test(name!)))
      .filter(([, name]) => way === 'HTTP' || !aboutHttp.includes(name!))
      .map(([, name, passed, failed]) => [name, passed !== '0' && failed === '0']);
    const wanted = [...aboutBoth, ...(way === 'HTTP' ? aboutHttp : [])].map((name) => [name, true]);
    expect(judged.sort()).toEqual(wanted.sort());
  });

  test('the Inspector lists and calls tools, in both editions of the protocol', async () => {
    const node = mesh.nodes[0]!;
    const server =
      way === 'HTTP'
        ? {
            type: 'streamable-http',
            url: `${node.httpUrl}/mcp`,
            headers: { authorization: `Bearer ${node.agentToken}` },
          }
        : { command: ampmesh[0], args: [ampmesh[1], 'mcp', '--name', 'inspector'], env: envFor(node) };
    const config = join(mesh.folder, `${way}.json`);
    writeFileSync(config, JSON.stringify({ mcpServers: { ampmesh: server } }));
    async function inspect(args: string) {
      const inspector = [
        ...kit('inspector/clients/launcher/build/index.js'),
        '--cli',
        '--config',
        config,
        '--server',
        'ampmesh',
      ];
      // Else it looks into the machine's keyring.
      const env = { MCP_INSPECTOR_SECRET_STORE: 'memory' };
      const { code, stdout, stderr } = await launch(
        [...inspector, '--connect-timeout', '90000', ...args.split(' ')],
        env,
      ).ended;
      expect(code, stderr).toBe(0);
      return JSON.parse(stdout);
    }
    expect((await inspect('--protocol-era legacy --method tools/list --strict')).tools).toHaveLength(
      // The three tools of the task board need the assistant's clone.
      Object.keys(mcpToolRules).length + (way === 'stdio' ? 3 : 0),
    );
    const found = await inspect(
      '--protocol-era modern --method tools/call --tool-name find_agents --tool-arg query=bread',
    );
    expect(found.content[0].text).toContain('"baker"');
  });
});
