import type { Socket } from 'node:net';
import { expect, test } from 'vitest';
import { isSameHost } from './same-host.ts';

test.each([
  ['127.0.0.1', '127.0.0.1', {}, true],
  ['::1', '::1', {}, true],
  ['192.0.2.1', '192.0.2.1', {}, true],
  ['192.0.2.2', '192.0.2.1', {}, false],
  ['127.0.0.1', '127.0.0.1', { 'x-forwarded-for': '192.0.2.2' }, false],
  ['127.0.0.1', '127.0.0.1', { forwarded: 'for=192.0.2.2' }, false],
])('a client from %s to %s with %j is on this host: %s', (remoteAddress, localAddress, headers, expected) => {
  expect(isSameHost({ socket: { remoteAddress, localAddress } as Socket, headers })).toBe(expected);
});
