import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { nodesInProcess } from '../../harness/nodes.ts';

test('the node closes a refused WebSocket whose client keeps its own side open', async () => {
  const mesh = nodesInProcess();
  onTestFinished(() => mesh.stop());
  const { port } = new URL((await mesh.start()).agentUrl);
  const socket = connect({ host: '127.0.0.1', port: Number(port), allowHalfOpen: true });
  socket.write('GET /other HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n');
  expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 404/);

  // Only a closed descriptor answers further bytes with a reset.
  const writer = setInterval(() => socket.write('more'), 20);
  onTestFinished(() => clearInterval(writer));
  const [error] = await once(socket, 'error');
  expect(['EPIPE', 'ECONNRESET']).toContain(error.code);
});
