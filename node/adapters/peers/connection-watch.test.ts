import { expect, test } from 'vitest';
import { encodeDid } from '../../../protocol/identity/did.ts';
import { createSimRng } from '../../../sim/shell/index.ts';
import type { MeshLibp2p } from '../libp2p-node.ts';
import { toPeerId } from '../node-id.ts';
import { watchConnections } from './connection-watch.ts';
import { StalledPaths } from './stalled-paths.ts';

/** Watches `count` direct connections, whose peers answer pings until they are made silent. */
function watch(count: number) {
  const rng = createSimRng(1);
  const libp2p = Object.assign(new EventTarget(), { services: { pubsub: { mesh: new Map() } } });
  const { check, noteUse } = watchConnections(
    {
      libp2p: libp2p as unknown as MeshLibp2p,
      mayConnect: () => true,
      onSilent: () => undefined,
      stalledPaths: new StalledPaths(),
      isHidden: () => false,
      redial: () => () => undefined,
    },
    { connectionsMax: 300 },
  );
  const peers = Array.from({ length: count }, () => {
    const peer = { node: encodeDid(rng.bytes(32)), pingCount: 0, isSilent: false, isClosed: false };
    const maConn = new EventTarget();
    async function ping(): Promise<void> {
      peer.pingCount++;
      if (!peer.isSilent) maConn.dispatchEvent(new Event('message'));
    }
    const abort = () => Object.assign(peer, { isClosed: true });
    const detail = {
      remotePeer: toPeerId(peer.node),
      direct: true,
      streams: [],
      maConn,
      muxer: { ping },
      abort,
    };
    libp2p.dispatchEvent(new CustomEvent('connection:open', { detail }));
    return Object.assign(peer, { pingCount: 0 });
  });
  function runFor(seconds: number): void {
    for (let second = 0; second < seconds; second++) check();
  }
  return { peers, noteUse, runFor };
}

test.each([
  [20, 10],
  [200, 1],
])('each of %d idle connections gets %d pings a minute', (count, pingCount) => {
  const { peers, runFor } = watch(count);
  runFor(600);
  expect(new Set(peers.map((peer) => peer.pingCount / 10))).toEqual(new Set([pingCount]));
  expect(peers.filter(({ isClosed }) => isClosed)).toEqual([]);
});

test('among many connections, a silent one closes 15 s after its use, and after 70 s without one', () => {
  const { peers, noteUse, runFor } = watch(200);
  const [used, unused] = peers.slice(0, 2).map((peer) => Object.assign(peer, { isSilent: true }));
  noteUse(used!.node);
  runFor(16);
  expect(peers.filter(({ isClosed }) => isClosed)).toEqual([used]);
  runFor(54);
  expect(peers.filter(({ isClosed }) => isClosed)).toEqual([used, unused]);
});
