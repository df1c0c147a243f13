import { expect, onTestFinished, test, vi } from 'vitest';
import { partial } from '../../test/harness/partial.ts';
import type { CatalogEntry } from './catalog.ts';
import { readRequest } from './inference-request.ts';
import { createRouter, type RoutedCall } from './router.ts';
import type { Tunnels } from './tunnel.ts';

test.each([
  [100, 800],
  [4_000, 9_000],
])('%i calls that wait 7 s for a frozen node send it at most %i requests', async (callCount, requestsMax) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let requestCount = 0;
  function connect(): Promise<never> {
    requestCount += 1;
    return new Promise(() => undefined);
  }
  const health = { reasonOf: () => undefined, begin: () => () => undefined };
  const forward = createRouter(partial<Tunnels>({ connect }), health);

  const servers = Array.from({ length: 8 }, (_, at) =>
    partial<CatalogEntry>({ credential: { agent: `${at}` }, model: { name: 'm' }, slots: 4, isHosted: true }),
  );
  const fields = { model: 'm', messages: [{ role: 'user', content: 'Why?' }] };
  const request = readRequest('/chat/completions', Buffer.from(JSON.stringify(fields)), fields);
  const call = { model: 'm', request, credential: {}, listServers: () => servers };
  for (let at = 0; at < callCount; at++) {
    void forward(partial<RoutedCall>({ ...call, caller: { signal: new AbortController().signal } }));
  }

  await vi.advanceTimersByTimeAsync(7_000);
  expect(requestCount).toBeLessThanOrEqual(requestsMax);
  expect(requestCount).toBeGreaterThan(0.8 * requestsMax);
});
