import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { listFeatures } from '../../protocol/connections/features.ts';
import { connectAgent } from './connect-agent.ts';

test('a message that arrives together with the welcome reaches a listener that is added after connecting', async () => {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  const mail = (id: string) => JSON.stringify({ type: 'question', id, from: 'did:key:a', at: 1, sig: 's' });
  server.on('connection', (socket, request) =>
    socket.once('message', () => {
      request.socket.cork();
      socket.send(
        JSON.stringify({ type: 'welcome', did: 'did:key:b', name: 'b', seq: 1, features: listFeatures() }),
      );
      socket.send(mail('first'));
      request.socket.uncork();
      socket.on('message', (text) => String(text).includes('"withdraw"') && socket.send(mail('second')));
    }),
  );
  await once(server, 'listening');
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const agent = await connectAgent({ nodes: [{ url, token: 't' }], name: 'b' });
  onTestFinished(() => agent.close());
  const ids: string[] = [];
  const last = new Promise((resolve) =>
    agent.on('message', ({ id }) => ids.push(id) && id === 'second' && resolve(id)),
  );
  agent.withdraw('any');
  await last;
  expect(ids).toEqual(['first', 'second']);
});
