/** What is done only for Ollama: schemas without patterns, and second names of a loaded model. */
import { afterEach, expect, test, vi } from 'vitest';
import { isOllama } from '../../../apps/llm/providers/context-window.ts';
import { dropPatterns, readRequest } from '../../../node/model-sharing/inference-request.ts';
import { LoadedModels } from '../../../node/model-sharing/loaded-models.ts';
import { mayBeOllama } from '../../../protocol/models/shared-models.ts';

const server = { name: 'gpu', url: 'http://127.0.0.1:1/v1', headers: {}, isHosted: false };

afterEach(() => {
  vi.useRealTimers().restoreAllMocks();
});

test.each([
  [{ name: 'qwen3:latest' }, true],
  [{ name: 'qwen3' }, false],
  [{ name: 'ft:gpt-4o:acme', api: 'openai' }, false],
] as const)('the shared model %j may run on Ollama: %s', (model, expected) => {
  expect(mayBeOllama(model)).toBe(expected);
});

test.each([
  ['lists its loaded models', true, async () => Response.json({ models: [] })],
  ['lacks that route', false, async () => new Response('', { status: 404 })],
  ['does not answer', true, () => Promise.reject(new Error('Down.'))],
])('a server that %s counts as Ollama: %s', async (_, expected, reply) => {
  const fetched = vi.spyOn(globalThis, 'fetch').mockImplementation(reply);

  expect(await isOllama(server)).toBe(expected);
  expect(fetched.mock.lastCall?.[0]).toBe('http://127.0.0.1:1/api/ps');
});

test('only the schema of the reply loses its patterns, and a property named "pattern" stays', () => {
  const schema = { properties: { pattern: { type: 'string', pattern: '^a' } } };
  const fields = { model: 'qwen', messages: [], metadata: { pattern: 'a' }, response_format: { schema } };
  const request = readRequest('/chat/completions', Buffer.from(JSON.stringify(fields)), fields, {});

  expect(JSON.parse(String(dropPatterns(request).body))).toEqual({
    ...fields,
    response_format: { schema: { properties: { pattern: { type: 'string' } } } },
  });
});

test('a new name of a loaded model is known after a minute, and its calls load nothing', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  const original = { name: 'qwen:latest', digest: 'a' };
  const models = [original];
  vi.spyOn(globalThis, 'fetch').mockImplementation(async (url) =>
    Response.json({ models: String(url).endsWith('/ps') ? [original] : models }),
  );
  const shared = { ...server, models };
  const memory = new LoadedModels();
  const { loadMs } = (await memory.describe(shared))!;

  models.push({ name: 'copy:latest', digest: 'a' });
  vi.advanceTimersByTime(59_000);
  expect((await memory.describe(shared))?.loaded).toEqual(['qwen:latest']);

  vi.advanceTimersByTime(2_000);
  await memory.describe(shared);
  const end = memory.track(shared, 'copy:latest');
  expect((await memory.describe(shared))?.loaded).toEqual(['qwen:latest', 'copy:latest']);

  end(50_000);
  expect((await memory.describe(shared))?.loadMs).toBe(loadMs);
});
