import { once } from 'node:events';
import { createServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ResponseBudget } from './response-budget.ts';

const megabyte = 2 ** 20;

/** Each response has more bytes than the buffers of its sockets take. */
async function serve(bytesMax: number, bodyBytes = 20 * megabyte) {
  const budget = new ResponseBudget({ bytesMax, stallMs: 60_000 });
  const responses: ServerResponse[] = [];
  const server = createServer((_, response) => {
    budget.watch(response);
    responses.push(response.end('x'.repeat(bodyBytes)));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');

  async function open(): Promise<IncomingMessage> {
    const request = get({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, agent: false });
    const [reply] = await once(request, 'response');
    return reply.on('error', () => undefined);
  }
  return { open, listCut: () => responses.map(({ destroyed }) => destroyed) };
}

test('beyond the budget, the oldest stalled readers yield, and a fast one gets everything', async () => {
  const { open, listCut } = await serve(50 * megabyte);
  for (let count = 0; count < 3; count++) await open();

  const fast = await open();
  expect(listCut().filter(Boolean)).toHaveLength(2);
  expect((await buffer(fast)).length).toBe(20 * megabyte);
});

test('a reader is disconnected after a minute without progress, but not while it reads', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const { open, listCut } = await serve(Infinity, 200 * megabyte);
  await open();
  const slow = (await open())[Symbol.asyncIterator]();

  // Each step reads more than the sockets' buffers hold, so the server sees it.
  for (let step = 0; step < 3; step++) {
    for (let bytes = 0; bytes < 45 * megabyte;) bytes += (await slow.next()).value.length;
    vi.advanceTimersByTime(40_000);
  }
  expect(listCut()).toEqual([true, false]);
});
