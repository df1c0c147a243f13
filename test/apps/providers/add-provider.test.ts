/** What `ampmesh add` makes of a provider's name or URL. `test/package/first-answer.ts` goes on to the answer. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test, vi } from 'vitest';
import { openSecrets } from '../../../apps/llm/agent-file/read-agent-file.ts';
import { readModelServer } from '../../../apps/llm/sharing/model-share.ts';
import { readModelShare, type ShareFlags } from '../../../cli/flags/share-flags.ts';
import { hostedProviders, suggestProvider } from '../../../cli/service/hosted-providers.ts';
import { rankChatModels } from '../../../protocol/models/shared-models.ts';
import { startProvider } from './loopback-providers.ts';

async function add(env: object, target: string, flags: ShareFlags = {}) {
  for (const [variable, value] of Object.entries(env)) vi.stubEnv(variable, value);
  const { name, settings } = await readModelShare(target, flags);
  return readModelServer(name, settings, openSecrets('The command'));
}

test('a provider is hosted at any address, and has the prices that a budget needs', async () => {
  using provider = await startProvider('openai');
  expect(await add(provider.env, 'openai', { budget: 'cost=5' })).toMatchObject({
    isHosted: true,
    models: [{ name: 'gpt-5' }, { name: 'gpt-5-mini', price: { in: 0.25, out: 2 } }],
  });
  expect((await add(provider.env, 'openai', { only: 'gpt-4o' })).models).toMatchObject([{ window: 128_000 }]);
});

test('a missing key is named before any request, and a wrong one is reported', async () => {
  using provider = await startProvider('gemini');
  const env = { ...provider.env, GEMINI_API_KEY: undefined, GOOGLE_API_KEY: undefined };
  await expect(add(env, 'gemini')).rejects.toThrow('GEMINI_API_KEY');
  expect(provider.requests).toEqual([]);
  await expect(add({ ...env, GOOGLE_API_KEY: 'wrong' }, 'gemini')).rejects.toThrow('another key');
});

test('at a URL with bare names, the newest chat model leads, and its window is known', async () => {
  using provider = await startProvider('openai');
  const key = 'env:OPENAI_API_KEY';
  const { models } = await add(provider.env, provider.url, { key });
  expect(models).toHaveLength(7);
  expect(rankChatModels(models).map(({ name }) => name)).toEqual([
    'gpt-5',
    'gpt-5-mini',
    'gpt-4o',
    'gpt-3.5-turbo',
    'gpt-5-pro',
  ]);

  const named = await add(provider.env, provider.url, { key, only: 'gpt-5-mini' });
  expect(named.models).toEqual([{ name: 'gpt-5-mini', window: 272_000 }]);
});

test('a proxy on loopback that takes a key is hosted, unless its owner says otherwise', async () => {
  using provider = await startProvider('openai');
  const flags = { key: 'env:OPENAI_API_KEY', only: 'gpt-5-mini' };
  expect(await add(provider.env, provider.url, flags)).toMatchObject({ isHosted: true, budget: {} });

  const local = await add(provider.env, provider.url, { ...flags, local: true });
  expect([local.isHosted, local.budget]).toEqual([false, undefined]);
});

test('the mesh’s own token is not taken for a provider’s key', () => {
  for (const { keyVariables } of hostedProviders.values()) {
    for (const variable of keyVariables) vi.stubEnv(variable, undefined);
  }
  vi.stubEnv('OPENAI_API_KEY', 'token');
  expect(suggestProvider('token')).toBeUndefined();
  vi.stubEnv('ANTHROPIC_API_KEY', 'key');
  expect(suggestProvider('token')).toContain('ampmesh add anthropic');
});

test('every page of Anthropic’s list is read, and the defaults are of two families', async () => {
  const ids = [
    'claude-opus-4-8',
    'claude-opus-4-7',
    ...Array.from({ length: 40 }, (_, at) => `other-${at}`),
    'claude-sonnet-4-6',
  ];
  await using server = createServer((request, response) => {
    const start = ids.indexOf(new URL(request.url!, 'http://host').searchParams.get('after_id') ?? '') + 1;
    const page = ids.slice(start, start + 20);
    response.end(
      JSON.stringify({
        data: page.map((id) => ({ id })),
        has_more: start + 20 < ids.length,
        last_id: page.at(-1),
      }),
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const env = {
    ANTHROPIC_API_KEY: 'key',
    ANTHROPIC_BASE_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  };

  expect((await add(env, 'anthropic')).models).toMatchObject([{ name: ids[0] }, { name: ids.at(-1) }]);
  expect((await add(env, 'anthropic', { only: 'other-39' })).models).toHaveLength(1);
});
