import { noise } from '@libp2p/noise';
import { preSharedKey } from '@libp2p/pnet';
import { tcp } from '@libp2p/tcp';
import { yamux } from '@libp2p/yamux';
import { multiaddr } from '@multiformats/multiaddr';
import { createLibp2p } from 'libp2p';
import { expect, onTestFinished, test } from 'vitest';
import { remoteIp4Of } from './libp2p-inside.ts';

const psk = Buffer.from(`/key/swarm/psk/1.0.0/\n/base16/\n${'ab'.repeat(32)}`);

test.each(['open', 'closed'])(
  'a connection by host name has an IP address for STUN: %s mesh',
  async (kind) => {
    async function start() {
      const node = await createLibp2p({
        addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
        transports: [tcp()],
        connectionEncrypters: [noise()],
        streamMuxers: [yamux()],
        ...(kind === 'closed' && { connectionProtector: preSharedKey({ psk }) }),
      });
      onTestFinished(() => node.stop());
      return node;
    }

    const [caller, hub] = await Promise.all([start(), start()]);
    const named = String(hub.getMultiaddrs()[0]).replace('/ip4/127.0.0.1', '/dns/localhost');
    const connection = await caller.dial(multiaddr(named));
    expect(String(connection.remoteAddr)).toMatch(/^\/dns\//);
    expect(remoteIp4Of(connection)).toBe('127.0.0.1');
  },
);
