import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { createBlobTransfers } from './blobs.ts';

test('an upload frees its connection, so that the next one uses it and the process can end', async () => {
  const ports = new Set<number | undefined>();
  const server = createServer((request, response) => {
    ports.add(request.socket.remotePort);
    request.resume().on('end', () => response.end('{"bytes":1}'));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');

  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}/amp/mesh`;
  const transfers = createBlobTransfers(
    () => ({ url, token: 'secret' }),
    () => undefined,
  );
  for (const name of ['first', 'second']) {
    await transfers.upload(name, '', new Uint8Array(1));
    await setImmediate();
  }
  expect(ports.size).toBe(1);
});
