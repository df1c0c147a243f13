import type { MultiaddrConnection, PeerId } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { expect, onTestFinished, test, vi } from 'vitest';
import { handshakesMax, PendingHandshakes } from './pending-handshakes.ts';

function fill(addressOf: (at: number) => string) {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const handshakes = new PendingHandshakes();
  const ended: string[] = [];

  function begin(address: string) {
    const parts = { remoteAddr: multiaddr(`${address}/tcp/1`), abort: () => ended.push(address) };
    const connection = Object.assign(new EventTarget(), parts) as unknown as MultiaddrConnection;
    return handshakes.gater.denyInboundConnection!(connection) ? undefined : connection;
  }

  const first = Array.from({ length: handshakesMax }, (_, at) => begin(addressOf(at))!);
  return { handshakes, ended, begin, first };
}

test.each([
  ['an address', () => '/ip4/192.0.2.1'],
  ['an IPv6 prefix', (at: number) => `/ip6/2001:db8::${at + 1}:1`],
])('%s that has all places gives one to another address, but gets no more', (_name, addressOf) => {
  const { handshakes, ended, begin } = fill(addressOf);
  expect(begin(addressOf(99))).toBeUndefined();
  expect(handshakes.findProblems()).toEqual([]);

  expect(begin('/ip6/2001:db8:0:1::1')).toBeDefined();
  expect(ended).toEqual([addressOf(0)]);
  expect(handshakes.findProblems()).toHaveLength(1);
});

test('among many addresses, a handshake ends only when it has stalled', () => {
  const { ended, begin } = fill((at) => `/ip4/192.0.2.${at}`);
  expect(begin('/ip4/198.51.100.1')).toBeUndefined();
  vi.advanceTimersByTime(5_000);
  expect(begin('/ip4/198.51.100.1')).toBeDefined();
  expect(ended).toEqual(['/ip4/192.0.2.0']);
});

test('a finished and a closed handshake each free their place', () => {
  const { handshakes, ended, begin, first } = fill(() => '/ip4/192.0.2.1');
  void handshakes.gater.denyInboundUpgradedConnection!({} as PeerId, first[0]!);
  first[1]!.dispatchEvent(new Event('close'));
  expect([1, 2, 3].map(() => begin('/ip4/192.0.2.1') !== undefined)).toEqual([true, true, false]);
  expect(ended).toEqual([]);
});
