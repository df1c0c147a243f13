import type { Request, Response } from 'express';
import { expect, test, vi } from 'vitest';
import type { ModelSharing } from '../../node/model-sharing/index.ts';
import { modelHeaders } from '../../protocol/models/shared-models.ts';
import { partial } from '../../test/harness/partial.ts';
import { withSharedModels } from './shared-models.ts';

test('a request for any model goes to a chat model that the caller may call', async () => {
  const forward = vi.fn(async (_name: string) => ({ status: 503, headers: {}, body: [] }));
  const models = partial<ModelSharing>({
    list: async () => [
      { name: 'restricted', kind: 'chat', mayCall: false },
      { name: 'embedder', kind: 'embeddings', mayCall: true },
      { name: 'open', kind: 'chat', mayCall: true },
    ],
    parseRequest: () => ({ messages: [{ role: 'user', content: 'Capital?' }] }),
    isShared: () => true,
    forward,
  });
  const request = partial<Request>({
    method: 'POST',
    route: { path: '/v1/chat/completions' },
    headers: {},
    get: (name: string) => (name === modelHeaders.checked ? 'any' : undefined),
  });
  const response = partial<Response>({
    locals: { access: {} },
    status: () => ({ set: vi.fn() }),
    once: vi.fn(),
    setHeader: vi.fn(),
    write: () => true,
    end: vi.fn(),
  });

  await withSharedModels(models, vi.fn())(request, response);
  expect(forward.mock.calls.map(([name]) => name)).toEqual(['open']);
});
