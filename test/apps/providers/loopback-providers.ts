/** The strict mocks on a loopback port. Their lists have bare names, with old and unsuitable models first. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { createAnthropicApi } from './strict-anthropic.ts';
import { apiKey } from './strict-api.ts';
import { createChatApi } from './strict-openai.ts';

/** A call to any of these gets status 404, as it does for an account that may not use the model. */
const furtherModels = {
  openai: ['gpt-image-1', 'dall-e-3', 'gpt-3.5-turbo', 'gpt-4o', 'gpt-5-pro', 'gpt-5'],
  anthropic: ['claude-3-haiku-20240307', 'claude-sonnet-4-5-20250929'],
  gemini: ['models/gemini-3-pro-image-preview', 'models/gemini-embedding-001', 'models/gemini-2.5-flash'],
};
export type ProviderName = keyof typeof furtherModels;

export async function startProvider(name: ProviderName, listDelayMs = 0) {
  const api = name === 'anthropic' ? createAnthropicApi() : createChatApi(name);
  const base = name === 'gemini' ? '/v1beta/openai' : '/v1';
  const requests: { readonly path: string; readonly model: string | undefined }[] = [];

  const server = createServer(async (request, response) => {
    const { url: path = '', headers } = request;
    const body = JSON.parse((await text(request)) || '{}');
    requests.push({ path, model: body.model });
    if (path.endsWith('/models')) await sleep(listDelayMs);

    const reply = path.startsWith(`${base}/`) ? api({ path, headers, body }) : { status: 404, json: {} };
    if ('status' in reply) {
      reply.json.data?.unshift(...furtherModels[name].map((id) => ({ id })));
      response.writeHead(reply.status, { 'content-type': 'application/json' });
      return void response.end(JSON.stringify(reply.json));
    }
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    response.end(reply.events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join(''));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');

  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const env = {
    openai: { OPENAI_API_KEY: apiKey, OPENAI_BASE_URL: `${origin}/v1` },
    anthropic: { ANTHROPIC_API_KEY: apiKey, ANTHROPIC_BASE_URL: origin },
    gemini: { GEMINI_API_KEY: apiKey, GOOGLE_GEMINI_BASE_URL: origin },
  }[name];
  return {
    url: `${origin}${base}`,
    env,
    requests,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
