/** A server that schedules as Ollama does when only one model fits: one call at a time, and a swap between models. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { useScene } from './scene.ts';

interface SwappingInit {
  readonly models: readonly string[];
  readonly swapMs: number;
  readonly callMs: number;
  /** How long it takes to list its loaded models. */
  readonly listMs?: number;
}

async function startSwappingServer(init: SwappingInit, loaded: string | undefined) {
  const { models, swapMs, callMs, listMs = 0 } = init;
  const state = { loaded, swapCount: 0 };
  const waiting: { readonly model: string; finish(): void }[] = [];

  /** A request for the loaded model bypasses those that wait for its eviction. */
  async function work(): Promise<void> {
    while (waiting.length > 0) {
      const next = waiting.find(({ model }) => model === state.loaded) ?? waiting[0]!;
      const mustSwap = next.model !== state.loaded;
      state.loaded = next.model;
      state.swapCount += Number(mustSwap);

      await sleep(callMs + (mustSwap ? swapMs : 0));
      waiting.splice(waiting.indexOf(next), 1);
      next.finish();
    }
  }

  const server = createServer(async (request, response) => {
    const send = (body: object) =>
      response.setHeader('content-type', 'application/json').end(JSON.stringify(body));
    if (request.url === '/v1/models') return send({ data: models.map((id) => ({ id })) });
    if (request.url === '/api/ps') {
      await sleep(listMs);
      return send({ models: state.loaded ? [{ name: `${state.loaded}:latest` }] : [] });
    }
    if (request.url !== '/v1/chat/completions') return response.writeHead(404).end();

    const { model } = (await json(request)) as { model: string };
    const choices = [{ index: 0, message: { role: 'assistant', content: 'Tea.' }, finish_reason: 'stop' }];
    return waiting.push({ model, finish: () => send({ choices }) }) === 1 && work();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');

  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  return { url, state, kill: () => server.close().closeAllConnections() };
}

/** Shares one server for each model. Unless they start empty, each holds its own. */
export async function shareSwappingServers(
  scene: ReturnType<typeof useScene>,
  init: SwappingInit,
  isEmpty = false,
) {
  const servers = await Promise.all(
    init.models.map((model) => startSwappingServer(init, isEmpty ? undefined : model)),
  );
  for (const [at, { url, kill }] of servers.entries()) {
    scene.atEnd(kill);
    scene.share(at % scene.mesh.nodes.length, `server-${init.models[at]}`, { url });
  }
  await scene.untilListed(init.models[0]!, servers.length);

  let callCount = 0;
  return {
    servers,
    countSwaps: () => servers.reduce((sum, { state }) => sum + state.swapCount, 0),
    async ask(model: string, node = 0): Promise<void> {
      callCount += 1;
      const messages = [{ role: 'user', content: `Question ${callCount}` }];
      const response = await scene.call(node, 'POST /v1/chat/completions', { model, messages });
      const text = await response.text();
      if (!response.ok) throw new Error(text);
    },
  };
}
