/** Complete nodes in the test's process, with people, shared servers and an LLM server that a test can hold and break. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { afterAll, vi } from 'vitest';
import type { AgentKind } from '../../../apps/host/agent-kind.ts';
import { runKind } from '../../../apps/host/run-kind.ts';
import { openSecrets } from '../../../apps/llm/agent-file/read-agent-file.ts';
import { createModelShareKind } from '../../../apps/llm/sharing/model-share.ts';
import type { ModelShareSettings } from '../../../apps/llm/sharing/share-settings.ts';
import { connectAgent, createAgentKey, type SharedModel } from '../../../client.ts';
import type { NodeInit } from '../../../node/node-init.ts';
import { openIntegrations } from '../../../server/integrations.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';

type Json = ReturnType<typeof JSON.parse>;

export function useScene(settings: Partial<NodeInit> = {}) {
  const mesh = nodesInProcess({ openIntegrations, ...settings });
  const endings: (() => unknown)[] = [];
  const tokens: Record<string, string> = {};
  const warnings: string[] = [];
  vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'home'));
  afterAll(async () => {
    for (const end of endings.reverse()) await end();
    await mesh.stop();
  }, 120_000);

  function call(
    at: number,
    route: string,
    body?: unknown,
    { token = mesh.nodes[at]!.agentToken, headers = {}, signal = null as AbortSignal | null } = {},
  ) {
    const [method = '', path] = route.split(' ');
    return fetch(`${mesh.nodes[at]!.httpUrl}${path}`, {
      method,
      signal,
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json', ...headers },
      body: typeof body === 'string' ? body : JSON.stringify(body),
    });
  }

  const operate = async (at: number, route: string, body?: object) =>
    (await call(at, route, body, { token: mesh.nodes[at]!.token })).json() as Promise<Json>;
  const modelsAt = (at: number): Promise<SharedModel[]> => operate(at, 'GET /shared-models?load');

  /** Runs an agent on a node. Resolves with a function that stops it. */
  function run(at: number, kind: AgentKind, token = mesh.nodes[at]!.agentToken) {
    const { agentUrl, httpUrl } = mesh.nodes[at]!;
    const stopped = new AbortController();
    const nodes = [{ agentUrl, httpUrl, token, name: `n${at}` }];
    const ended = runKind({
      kind,
      nodes,
      count: 1,
      signal: stopped.signal,
      warn: (_, line) => warnings.push(line),
    });
    const stop = () => Promise.all([stopped.abort(), ended.catch(() => undefined)]);
    endings.push(stop);
    return { stop, ended };
  }

  /** Waits until every node lists exactly this many servers of a model. */
  const untilListed = (model: string, count: number) =>
    until(async () => {
      const lists: SharedModel[][] = await Promise.all(
        mesh.nodes.map((_, at) => operate(at, 'GET /shared-models')),
      );
      return lists.every((all) => all.filter(({ name }) => name === model).length === count);
    });

  return {
    mesh,
    tokens,
    warnings,
    call,
    operate,
    modelsAt,
    run,
    untilListed,
    atEnd: (end: () => unknown) => void endings.push(end),
    async start(count: number, people: readonly string[]) {
      const { did } = await mesh.start();
      while (mesh.nodes.length < count) await mesh.start({ operators: [did] });
      for (const name of people) {
        const expiresAt = Date.now() + 3_600_000;
        tokens[name] = (
          await operate(0, 'POST /tokens', { name, may: ['join'], expiresAt, person: name })
        ).token;
        await until(() => mesh.nodes.every(({ peer }) => peer.tokens.people.find(name) !== undefined));
      }
    },
    share: (at: number, name: string, settings: ModelShareSettings) =>
      run(at, createModelShareKind(name, settings, openSecrets('test'))),
    async connect(at: number, token = mesh.nodes[at]!.agentToken, name = 'asker') {
      const agent = await connectAgent({
        nodes: [{ url: mesh.nodes[at]!.agentUrl, token }],
        name,
        key: await createAgentKey(),
      });
      endings.push(agent.close);
      return agent;
    },
    async serve(...models: string[]) {
      const server = await startHeldServer(...models);
      endings.push(server.kill);
      return server;
    },
  };
}

export interface HeldCall {
  readonly path: string;
  readonly body: Json;
  readonly authorization: string | undefined;
  readonly response: ServerResponse;
  /** Sends one token of a stream. */
  write(content: string): void;
  finish(content?: string, tokens?: number): void;
}

export type HeldServer = Awaited<ReturnType<typeof startHeldServer>>;

/** It answers at once, unless `onCall` is replaced. An answer uses all tokens that it may, or else 5. */
export async function startHeldServer(...models: string[]) {
  const calls: HeldCall[] = [];
  const server = createServer(async (request, response) => {
    const { url: path = '', method, headers } = request;
    if (path === '/v1/models') {
      return void response.end(JSON.stringify({ data: models.map((id) => ({ id, max_model_len: 32_768 })) }));
    }
    if (method !== 'POST' || path === '/api/show') return void response.writeHead(404).end();
    const body: Json = await json(request);
    const send = (event: object) => {
      if (!response.headersSent) response.writeHead(200, { 'content-type': 'text/event-stream' });
      response.write(`data: ${JSON.stringify(event)}\n\n`);
    };
    const write = (content: string) => send({ choices: [{ index: 0, delta: { content } }] });
    function finish(content = 'Tea.', tokens = body.max_tokens ?? 5): void {
      const usage = { prompt_tokens: 10, completion_tokens: tokens };
      if (body.stream !== true) {
        const choices = [{ index: 0, message: { role: 'assistant', content }, finish_reason: 'stop' }];
        response.writeHead(200, { 'content-type': 'application/json' });
        return void response.end(JSON.stringify({ id: `resp_${port}_${calls.length}`, choices, usage }));
      }
      write(content);
      send({ choices: [{ index: 0, delta: {}, finish_reason: 'stop' }] });
      if (body.stream_options?.include_usage) send({ choices: [], usage });
      response.end('data: [DONE]\n\n');
    }
    calls.push({ path, body, authorization: headers.authorization, response, write, finish });
    held.onCall(calls.at(-1)!);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const held = {
    url: `http://127.0.0.1:${port}/v1`,
    calls,
    onCall: (call: HeldCall): unknown => call.finish(),
    kill: () => server.close().closeAllConnections(),
  };
  return held;
}
