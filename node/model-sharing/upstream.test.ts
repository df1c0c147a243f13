import type { IncomingMessage } from 'node:http';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { apiOf } from '../../protocol/models/apis/index.ts';
import type { ModelServer } from '../../protocol/models/shared-models.ts';
import { readAnswer } from './upstream.ts';

test.each([
  ['text', '/chat/completions', { choices: [{ delta: { content: 'Hel' } }] }, 120_000],
  ['the start of hidden reasoning', '/responses', { item: { type: 'reasoning' } }, 900_000],
  [
    'an opening without content',
    '/chat/completions',
    { choices: [{ delta: { role: 'assistant' } }] },
    undefined,
  ],
])('a stream that is silent after %s (%s, %j) ends after %s ms', async (_, route, event, limitMs) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const response = Object.assign(new PassThrough(), { headers: { 'content-type': 'text/event-stream' } });
  const pieces = readAnswer(
    response as unknown as IncomingMessage,
    { headers: {} } as ModelServer,
    apiOf(route),
    {},
  ).readEvents();

  response.write(`data: ${JSON.stringify(event)}\n\n`);
  await pieces.next();
  const next = pieces.next().catch(String);
  await vi.advanceTimersByTimeAsync((limitMs ?? 3_600_000) - 1);
  expect(response.destroyed).toBe(false);

  await vi.advanceTimersByTimeAsync(1);
  response.end();
  expect(await next).toEqual(limitMs ? expect.stringContaining('silent for') : { done: true });
});
