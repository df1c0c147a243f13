/** The real node's watch and the simulator's model keep and evict the same connections. */
import { describe, expect, test } from 'vitest';
import type { MeshLibp2p } from '../../../node/adapters/libp2p-node.ts';
import { toPeerId } from '../../../node/adapters/node-id.ts';
import { watchConnections } from '../../../node/adapters/peers/connection-watch.ts';
import { StalledPaths } from '../../../node/adapters/peers/stalled-paths.ts';
import { encodeDid } from '../../../protocol/identity/did.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { ConnectionModel } from '../../../sim/network/connections.ts';
import { createSimRng } from '../../../sim/shell/index.ts';

/** Node 0, whose peers have the numbers from 1. */
interface Limited {
  /** Returns whether that needed a new connection. */
  use(peer: number, direction: 'inbound' | 'outbound'): boolean;
  reserve(count: number): void;
  keep(peer: number): void;
}

const rng = createSimRng(1);
const nodes = Array.from({ length: 311 }, () => encodeDid(rng.bytes(32)));
const peers = [...nodes.keys()].slice(1);

function openReal(connectionsMax?: number): Limited {
  const libp2p = Object.assign(new EventTarget(), {
    services: { pubsub: { mesh: new Map() } },
    peerId: toPeerId(nodes[0]!),
  });
  const watch = watchConnections(
    {
      libp2p: libp2p as unknown as MeshLibp2p,
      mayConnect: () => true,
      onSilent: () => undefined,
      stalledPaths: new StalledPaths(),
      isHidden: () => false,
      redial: () => () => undefined,
    },
    { connectionsMax },
  );
  const open = new Set<number>();
  return {
    reserve: watch.reserve,
    keep: (peer) => watch.keep(nodes[peer]!),
    use(peer, direction) {
      if (open.has(peer)) return false;
      open.add(peer);
      const detail = {
        remotePeer: toPeerId(nodes[peer]!),
        direction,
        direct: true,
        maConn: new EventTarget(),
        abort: () => open.delete(peer),
      };
      libp2p.dispatchEvent(new CustomEvent('connection:open', { detail }));
      return true;
    },
  };
}

function openSimulated(max?: number): Limited {
  let tick = 0;
  const model = new ConnectionModel(
    {
      link: { delayTicks: () => 1 },
      random: RandomStream.fromSeed(1),
      nowTick: () => tick++,
      findRelays: () => ({ closest: [], durationMs: 0 }),
      onChange: () => undefined,
      byDistance: () => (a, b) => b - a,
    },
    { greetings: true, ...(max && { max }) },
    nodes.length,
  );
  return {
    reserve: (count) => model.reserve(0, count),
    keep: (peer) => model.keep(0, peer),
    use(peer, direction) {
      if (model.peersOf(0).includes(peer)) return false;
      return direction === 'outbound' ? model.connect(0, peer) : model.connect(peer, 0);
    },
  };
}

describe.each([
  ['real', openReal],
  ['simulated', openSimulated],
])('a %s node', (_, open) => {
  test.each([
    { max: undefined, reserved: 310, dialCount: 0 },
    { max: undefined, reserved: 0, dialCount: 310 },
    { max: 300, reserved: 310, dialCount: 310 },
  ])('asks 310 hosts again: %o', ({ max, reserved, dialCount }) => {
    const node = open(max);
    const countDials = () => peers.filter((peer) => node.use(peer, 'outbound')).length;
    node.reserve(reserved);
    expect([countDials(), countDials()]).toEqual([310, dialCount]);
  });

  test.each([true, false])(
    'keeps an old inbound connection only if it has carried a call: %s',
    (hasCalled) => {
      const node = open(32);
      if (hasCalled) node.keep(1);
      for (const peer of peers) node.use(peer, 'inbound');
      expect(node.use(1, 'inbound')).toBe(!hasCalled);
    },
  );
});
