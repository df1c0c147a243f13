import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { crowdLimits, requestNode } from './request-node.ts';

test('among many open requests, only a few connections wait to be accepted, and all requests get their replies', async () => {
  const { openCount, unacceptedCount } = crowdLimits;
  const bodies = Array.from({ length: openCount + 3 * unacceptedCount }, (_, at) => `größe ${at}`);
  const accepting = Promise.withResolvers<void>();
  const replying = Promise.withResolvers<void>();
  let arrivedCount = 0;

  async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    arrivedCount += 1;
    await accepting.promise;
    if (request.headers.expect !== undefined) response.writeContinue();
    await replying.promise;
    response.end(await text(request));
  }
  const server = createServer(serve).on('checkContinue', serve);
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');

  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const post = async (body: string, signal?: AbortSignal) =>
    (await requestNode({}, url, { method: 'POST', headers: {}, body, ...(signal && { signal }) })).text();
  const replies = Promise.all(bodies.map((body) => post(body)));
  await expect.poll(() => arrivedCount).toBe(openCount + unacceptedCount);

  const left = new AbortController();
  const cancelled = post('cancelled', left.signal);
  left.abort(new Error('left'));
  await expect(cancelled).rejects.toBe(left.signal.reason);
  expect(arrivedCount).toBe(openCount + unacceptedCount);

  accepting.resolve();
  await expect.poll(() => arrivedCount).toBe(bodies.length);
  replying.resolve();
  expect(await replies).toEqual(bodies);
});
