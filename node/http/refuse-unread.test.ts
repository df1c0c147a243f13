import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { causeOfReply } from '../../protocol/models/reply-cause.ts';
import { refuseUnread } from './refuse-unread.ts';

test.for([
  ['late', '', 408, 'mesh'],
  ['too long', `GET / HTTP/1.1\r\nx: ${'x'.repeat(2_000)}`, 431, 'input'],
  ['malformed', 'no request\r\n\r\n', 400, 'input'],
] as const)('a head that is %s gets its status and its cause', async ([name, head, status, fault]) => {
  const headersTimeout = name === 'late' ? 1 : 60_000;
  const limits = { headersTimeout, connectionsCheckingInterval: 10, maxHeaderSize: 1_024 };
  const server = createServer(limits).on('clientError', refuseUnread).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');

  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  socket.write(head);
  const [statusLine, ...lines] = (await text(socket)).trim().split('\r\n');
  const headers = new Headers(lines.map((line) => line.split(': ') as [string, string]));

  expect(statusLine).toContain(` ${status} `);
  expect(causeOfReply(status, (header) => headers.get(header), 0).fault).toBe(fault);
});
