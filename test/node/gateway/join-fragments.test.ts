/** Messages that arrive in many fragments, on a real socket of `ws`. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { joinFragments } from '../../../node/gateway/join-fragments.ts';

test('the fragments of an unfinished message are one buffer, and every message arrives whole', async () => {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  await once(server, 'listening');
  const client = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  onTestFinished(() => {
    client.terminate();
    server.close();
  });
  const [connection] = await Promise.all([once(server, 'connection'), once(client, 'open')]);
  const [socket, request] = connection as [WebSocket, IncomingMessage];
  joinFragments(socket, request.socket);

  for (const letters of ['abcdefg', 'hijklmn']) {
    for (const letter of letters) {
      for (let count = 0; count < 50; count++) client.send(letter, { fin: false });
      client.ping();
      await once(client, 'pong');
      expect(socket).toHaveProperty('_receiver._fragments.length', 1);
    }
    client.send('', { fin: true });
    const [message] = await once(socket, 'message');
    expect(String(message)).toBe([...letters].map((letter) => letter.repeat(50)).join(''));
  }
});
