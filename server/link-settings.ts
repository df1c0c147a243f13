/** The part of the table in `settings.ts` that says how a node connects to other nodes. */
import { multiaddr } from '@multiformats/multiaddr';
import type { Setting } from './setting-kinds.ts';

const beMultiaddr = { be: 'addresses like /ip4/192.0.2.1/tcp/4001', fits: isMultiaddr };

export const linkSettings = {
  listen: {
    kind: 'list',
    fallback: ['/ip4/127.0.0.1/tcp/0', '/ip4/127.0.0.1/tcp/0/ws'],
    about:
      'addresses (libp2p multiaddrs) on which this node listens for other nodes. If the node joins a mesh with `--join`, it listens on all interfaces by default',
    must: beMultiaddr,
  },
  announce: {
    kind: 'list',
    fallback: [],
    about: 'libp2p addresses to advertise instead of the listen addresses, for example with port forwarding',
    must: beMultiaddr,
  },
  bootstrap: {
    kind: 'list',
    fallback: [],
    about: 'libp2p addresses of the nodes that this node connects to first',
    must: beMultiaddr,
  },
  mdns: { kind: 'switch', fallback: false, about: 'find nodes of this mesh on the local network' },
  relay: {
    kind: 'switch',
    fallback: false,
    about:
      'forward traffic for nodes that are behind a NAT. The default changes to `true` if the node listens on a non-loopback address',
  },
  connectionsMax: {
    kind: 'count',
    fallback: 300,
    about:
      'maximum number of connections to other nodes. At the limit, a new one replaces the least needed incoming one. Raise it on a relay for several hundred nodes. Unless you set it, a node whose agents ask sources keeps one more for each machine with sources, up to 2,000 more',
    must: { be: 'from 32 to 20000', fits: (text) => Number(text) >= 32 && Number(text) <= 20_000 },
  },
  stunPort: {
    kind: 'count',
    fallback: 0,
    about:
      'UDP port, such as 3478, on which this node helps nodes behind NATs to connect directly (STUN). Set it on a node that all can reach. The others need no setting. 0 turns it off',
    must: { be: 'at most 65535', fits: (text) => Number(text) <= 65_535 },
  },
  stun: {
    kind: 'list',
    fallback: [],
    about: 'STUN servers (`host:port`) for WebRTC, besides the neighbours that have a `stunPort`',
    must: { be: 'host:port', fits: (text) => /^[\w.-]+:\d+$/.test(text) },
  },
} satisfies Record<string, Setting>;

function isMultiaddr(text: string): boolean {
  try {
    return multiaddr(text).getComponents().length > 0;
  } catch {
    return false;
  }
}
