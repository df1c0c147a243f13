/** The life cycles that reach a node from outside: over HTTP, TLS, its two ports and its commands. */
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { until } from '../../harness/nodes.ts';
import type { Machine, WatchedMesh } from './watched-mesh.ts';

interface SendOptions {
  /** The client resets its connection at the first bytes of the body, or closes it after this many ms. */
  readonly drop?: 'body' | number;
  readonly headers?: Record<string, string>;
  readonly isTls?: boolean;
}

const fresh = () => randomUUID().slice(0, 8);

/** Each cycle resolves with its outcome, such as an HTTP status. */
export function openNodeCycles(
  mesh: WatchedMesh,
  [near, far]: readonly [Machine, Machine],
  certificate: string,
) {
  const ca = readFileSync(certificate);
  const authorized = { authorization: `Bearer ${near.token}`, 'content-type': 'application/json' };
  let sharing: Promise<void> | undefined;
  let inviting: Promise<string> | undefined;
  let allowing: Promise<string> | undefined;
  let visitCount = 0;

  /** Each request has a connection of its own. */
  function send(path: string, body?: unknown, { drop, headers, isTls }: SendOptions = {}): Promise<string> {
    const { promise, resolve, reject } = Promise.withResolvers<string>();
    const options = {
      host: '127.0.0.1',
      port: near.port,
      path,
      ca,
      agent: false,
      method: body ? 'POST' : 'GET',
    };
    const sent = (isTls ? requestHttps : requestHttp)(
      { ...options, headers: { ...authorized, ...headers } },
      (reply) => {
        const end = () => resolve(String(reply.statusCode));
        reply.on('error', end).on('end', end);
        reply.on('data', () => drop === 'body' && sent.socket?.resetAndDestroy());
      },
    );
    if (typeof drop === 'number') setTimeout(() => sent.destroy(), drop);
    sent.on('error', (error) =>
      drop === undefined ? reject(error) : resolve(drop === 'body' ? '200' : 'dropped'),
    );
    sent.end(JSON.stringify(body));
    return promise;
  }

  /** Sends these bytes, and closes at the first answer. Many addresses stay within the peer port's rate for each. */
  async function knock(port: number, bytes: string | Uint8Array): Promise<void> {
    const socket = connect({ host: '127.0.0.1', port, localAddress: `127.0.0.${2 + (visitCount++ % 200)}` });
    socket.write(bytes);
    await once(socket, 'data').finally(() => socket.destroy());
  }

  async function complete(
    word: string,
    stream: boolean,
    options?: SendOptions,
    model = 'mock',
  ): Promise<string> {
    sharing ??= shareModel(mesh, near, far);
    await sharing;
    const messages = [{ role: 'user', content: `${word} ${randomUUID()} ${'word '.repeat(400)}` }];
    return send('/v1/chat/completions', { model, stream, messages }, options);
  }

  async function listTools(query: string): Promise<string> {
    const headers = { accept: 'application/json, text/event-stream' };
    const params = {
      protocolVersion: '2025-06-18',
      capabilities: {},
      clientInfo: { name: 'editor', version: '1' },
    };
    await send(`/mcp${query}`, { jsonrpc: '2.0', id: 1, method: 'initialize', params }, { headers });
    const session = { ...headers, 'mcp-session-id': randomUUID() };
    return send(`/mcp${query}`, { jsonrpc: '2.0', id: 2, method: 'tools/list' }, { headers: session });
  }

  function sendA2a(method: string, skill: string, options?: SendOptions): Promise<string> {
    const message = { messageId: randomUUID(), role: 'ROLE_USER', parts: [{ text: `The skill ${skill}` }] };
    return send(
      `/a2a/agents/worker/message:${method}`,
      { message },
      { ...options, headers: { 'a2a-version': '1.0' } },
    );
  }

  /** The web UI has no socket. It signs in, and then polls. */
  async function openPage(): Promise<string> {
    const post = (path: string, body: object) =>
      fetch(near.origin + path, { method: 'POST', headers: authorized, body: JSON.stringify(body) });
    const entered = await post('/page/session', await (await post('/page/links', {})).json());
    const headers = {
      cookie: entered.headers.get('set-cookie')!.split(';')[0]!,
      'x-ampmesh-page': (await entered.json()).proof,
    };
    await send('/page/now', undefined, { headers });
    return send('/page/timeline', undefined, { headers });
  }

  async function callAsThinAgent(): Promise<void> {
    const socket = new WebSocket(near.url, 'amp.v1.thin');
    const exchange = async (frame: object) => {
      socket.send(JSON.stringify(frame));
      const [{ data }] = await once(socket, 'message');
      if (/"error"/.test(data)) throw new Error(data);
    };
    await once(socket, 'open');
    await exchange({ type: 'join', token: near.agentToken, name: `thin-${fresh()}` });
    await exchange({ type: 'call', id: 1, method: 'call', value: { skill: 'echo', input: 'x' } });
    socket.close();
    await once(socket, 'close');
  }

  /** A new machine joins with a link, and ends without retiring. */
  async function visitAsMachine(): Promise<void> {
    inviting ??= near.run('invite', '--trusted', '--uses', '100', '--until', '90d');
    const name = `p${fresh()}`;
    const flags = [
      '--name',
      name,
      '--data',
      name,
      '--port',
      '0',
      '--embedder',
      'builtin',
      '--listen',
      '/ip4/127.0.0.1/tcp/0',
    ];
    const child = far.launch('node', '--join', readLink(await inviting), ...flags);
    child.stderr.resume();
    await until(
      async () => child.exitCode !== null || (await (await near.request('/peers')).text()).includes(name),
    );
    if (!child.kill()) throw new Error('The machine did not join.');
    await once(child, 'exit');
  }

  /** Deploys a new version, calls it, and removes the deployment. */
  async function deploy(): Promise<void> {
    allowing ??= near.run('deploy', 'allow');
    await allowing;

    const version = fresh();
    const skill = `defineSkill({ name: 'version', description: 'Names its version' }).handle(() => '${version}')`;
    mkdirSync(join(near.home, 'words'), { recursive: true });
    writeFileSync(
      join(near.home, 'words/counter.ts'),
      `import { defineAgent, defineSkill } from 'ampmesh';
      export const counter = defineAgent({ name: 'counter', skills: [${skill}] });`,
    );
    await near.run('deploy', 'words', '--trial', '0s');
    if (!(await near.run('tools', 'call', 'version', 'x')).includes(version)) {
      throw new Error('An old version ran.');
    }
    await near.run('deploy', 'remove', 'words');
  }

  const upgrade =
    'GET /other HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n';
  return {
    stranger: () => knock(near.peerPort, randomBytes(24)),
    'socket-refused': () => knock(near.port, upgrade),
    thin: callAsThinAgent,
    http: () => send('/skills/echo', 'x'),
    'http-fails': () => send('/skills/fail', 'x'),
    'http-dropped': () => send('/skills/hang', 'x', { drop: 150 }),
    'http-stream-dropped': () =>
      send('/skills/talk', 'x', { drop: 'body', headers: { accept: 'text/event-stream' } }),
    'http-unknown': () => send(`/skills/s${fresh()}`, 'x'),
    tls: () => send('/skills/echo', 'x', { isTls: true }),
    'tls-dropped': () => send('/skills/hang', 'x', { isTls: true, drop: 150 }),
    events: () => send('/events?follow&limit=1', undefined, { drop: 'body' }),
    page: openPage,
    model: () => complete('Say', false),
    'model-stream': () => complete('Say', true),
    'model-stream-dropped': () => complete('Stall', true, { drop: 'body' }),
    'model-dropped': () => complete('Wait', false, { drop: 200 }),
    'model-unknown': () => complete('Say', false, {}, fresh()),
    mcp: () => listTools(''),
    'mcp-named': () => listTools(`?name=editor-${fresh()}`),
    a2a: () => sendA2a('send', 'echo'),
    'a2a-dropped': () => sendA2a('stream', 'hang', { drop: 'body' }),
    cli: async () => void (await near.run('tools', 'call', 'echo', 'x')),
    peer: visitAsMachine,
    deploy,
  };
}

export const readLink = (output: string): string => /ampmesh:join#[^\s"]+/.exec(output)![0];

/** Shares a mock of an OpenAI server. It never answers a prompt with "Wait", and stalls a stream for one with "Stall". */
async function shareModel(mesh: WatchedMesh, near: Machine, far: Machine): Promise<void> {
  const server = createServer(async (asked, reply) => {
    const prompt = await readText(asked);
    const head = { id: fresh(), model: 'mock' };
    const answer = (body: object) =>
      reply.setHeader('content-type', 'application/json').end(JSON.stringify(body));
    const chunk = (delta: object, reason: string | null) =>
      `data: ${JSON.stringify({ ...head, object: 'chat.completion.chunk', choices: [{ index: 0, delta, finish_reason: reason }] })}\n\n`;
    if (asked.url === '/v1/models') {
      return answer({ object: 'list', data: [{ id: 'mock', object: 'model' }] });
    }
    if (!asked.url?.endsWith('/completions')) return reply.writeHead(404).end();
    if (prompt.includes('Wait')) return undefined;

    const message = { role: 'assistant', content: randomUUID() };
    const usage = { prompt_tokens: 5, completion_tokens: 5, total_tokens: 10 };
    if (!JSON.parse(prompt).stream) {
      return answer({
        ...head,
        object: 'chat.completion',
        choices: [{ index: 0, message, finish_reason: 'stop' }],
        usage,
      });
    }
    reply.writeHead(200, { 'content-type': 'text/event-stream' }).write(chunk(message, null));
    return prompt.includes('Stall') ? undefined : reply.end(`${chunk({}, 'stop')}data: [DONE]\n\n`);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());

  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  const sharer = far.launch('models', 'share', url, '--concurrency', '32');
  for (const output of [sharer.stdout, sharer.stderr]) output.resume();
  await until(async () => (await (await near.request('/v1/models')).text()).includes('mock'));
  mesh.watch('sharer', sharer.pid!);
}
