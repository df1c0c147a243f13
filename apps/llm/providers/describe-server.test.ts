import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { isHostedModel } from '../agent/index.ts';
import { findLocalModel } from '../agent-file/local-model.ts';
import { openLlm } from '../agent-file/open-llm.ts';
import { fetchContextWindow } from './context-window.ts';
import { describeServer } from './describe-server.ts';

/** A key is a path, followed by the body of a POST. */
async function serve(replies: Record<string, object>): Promise<string> {
  const server = createServer(async (request, response) => {
    const reply = replies[`${request.url}${await text(request)}`];
    response.writeHead(reply === undefined ? 404 : 200).end(JSON.stringify(reply));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
}

test('`auto` takes a model that Ollama says can chat, whatever the names are', async () => {
  const names = ['m3', 'huge', 'qwen3'];
  const url = await serve({
    '/v1/models': { data: names.map((id) => ({ id })) },
    '/api/tags': {
      models: [{ name: 'm3' }, { name: 'huge', remote_host: 'https://ollama.example' }, { name: 'qwen3' }],
    },
    '/api/show{"model":"m3"}': { capabilities: ['embedding'] },
    '/api/show{"model":"huge"}': { capabilities: ['completion', 'tools'] },
    '/api/show{"model":"qwen3"}': { capabilities: ['completion', 'tools'], parameters: 'num_ctx 16384' },
  });
  expect(await findLocalModel(url)).toEqual({ url, name: 'qwen3' });
  expect((await describeServer({ url }))!.models[2]).toEqual({
    name: 'qwen3',
    kind: 'chat',
    tools: true,
    images: false,
    window: 16_384,
  });
});

test('llama.cpp’s router states the window of each model, loaded or not', async () => {
  const url = await serve({
    '/v1/models': {
      data: [
        { id: 'a', status: { value: 'loaded' } },
        {
          id: 'b',
          status: { value: 'unloaded', args: ['llama-server', '--ctx-size', '2048', '--embeddings'] },
        },
      ],
    },
    '/props': { role: 'router', default_generation_settings: { n_ctx: 0 } },
    '/props?model=a&autoload=false': {
      default_generation_settings: { n_ctx: 65_536 },
      chat_template_caps: { supports_tools: true },
    },
  });
  expect((await describeServer({ url }))!.models).toEqual([
    { name: 'a', window: 65_536, tools: true },
    { name: 'b', window: 2_048, kind: 'embeddings' },
  ]);
  expect(await fetchContextWindow({ url, name: 'a', headers: {} })).toBe(65_536);
});

test('LM Studio, vLLM and OpenRouter state their facts in their lists', async () => {
  const routed = {
    context_length: 9_000,
    supported_parameters: ['tools'],
    pricing: { prompt: '0.000002', completion: '0', input_cache_read: '0.000001', internal_reasoning: '0' },
  };
  const url = await serve({
    '/v1/models': {
      data: [{ id: 'studio' }, { id: 'vllm', max_model_len: 4_096 }, { id: 'routed', ...routed }],
    },
    '/api/v0/models': {
      data: [{ id: 'studio', type: 'vlm', capabilities: ['tool_use'], loaded_context_length: 8_000 }],
    },
  });
  expect((await describeServer({ url }))!.models).toEqual([
    { name: 'studio', kind: 'chat', tools: true, images: true, window: 8_000 },
    { name: 'vllm', window: 4_096 },
    { name: 'routed', window: 9_000, tools: true, price: { in: 2, out: 0, cacheRead: 1 } },
  ]);
});

test('a cloud model of a local Ollama counts as hosted, unless the settings say otherwise', async () => {
  const models = [{ name: 'huge:latest', remote_host: 'https://ollama.example' }, { name: 'qwen3:latest' }];
  const url = await serve({ '/api/tags': { models } });
  for (const name of ['huge', 'huge:latest', 'gpt-oss:120b-cloud']) {
    expect(isHostedModel(await openLlm({ url, name })), name).toBe(true);
  }
  expect(isHostedModel(await openLlm({ url, name: 'qwen3' }))).toBe(false);
  expect(isHostedModel(await openLlm({ url, name: 'huge', hosted: false }))).toBe(false);
});
