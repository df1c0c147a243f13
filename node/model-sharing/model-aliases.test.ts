import { expect, test, vi } from 'vitest';
import type { ModelServer } from '../../protocol/models/shared-models.ts';
import { LoadedModels } from './loaded-models.ts';

test('a model that `ollama cp` has named again counts as loaded under both names', async () => {
  const models = [
    { name: 'qwen:latest', digest: 'a' },
    { name: 'copy:latest', digest: 'a' },
    { name: 'other:latest', digest: 'b' },
  ];
  vi.spyOn(globalThis, 'fetch').mockImplementation(async (url) =>
    Response.json({ models: String(url).endsWith('/api/ps') ? models.slice(0, 1) : models }),
  );

  const server: ModelServer = {
    name: 'gpu',
    url: 'http://127.0.0.1:1/v1',
    headers: {},
    isHosted: false,
    models,
  };
  expect((await new LoadedModels().describe(server))?.loaded).toEqual(['qwen:latest', 'copy:latest']);
});
