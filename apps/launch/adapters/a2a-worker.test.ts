import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { openA2aWorker } from './a2a-worker.ts';

test('a task survives 503 and 429 responses while it is polled', async () => {
  const failures = [503, 429];
  const methods: string[] = [];
  const server = createServer(async (request, response) => {
    const send = (body: object) =>
      response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    if (request.method === 'GET') {
      return send({
        name: 'slow',
        description: 'Counts',
        supportedInterfaces: [{ url, protocolBinding: 'JSONRPC', protocolVersion: '1.0' }],
      });
    }
    const { id, method } = (await json(request)) as { id: number; method: string };
    const reply = (result: object) => send({ jsonrpc: '2.0', id, result });
    methods.push(method);
    if (method === 'SendMessage') {
      return reply({ task: { id: 't', status: { state: 'TASK_STATE_WORKING' } } });
    }
    const status = failures.shift();
    if (status !== undefined) return response.writeHead(status).end('busy');
    const artifacts = [{ artifactId: 'a', parts: [{ text: 'seven' }] }];
    return reply({ id: 't', status: { state: 'TASK_STATE_COMPLETED' }, artifacts });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

  const worker = await openA2aWorker(url, undefined);
  const work = { id: 'w', fencing: 1, content: 'Count', signal: new AbortController().signal };
  expect(await worker.work({ work, files: [], out: tmpdir() } as never, {} as never)).toBe('seven');
  expect(methods).toEqual(['SendMessage', 'GetTask', 'GetTask', 'GetTask']);
});
