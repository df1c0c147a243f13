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

/** One node with direct connections that the test opens. An echo never returns. */
function watchOne({ isHidden = false } = {}) {
  const node = encodeDid(createSimRng(1).bytes(32));
  const libp2p = Object.assign(new EventTarget(), { services: { pubsub: { mesh: new Map() } } });
  const stalledPaths = new StalledPaths();
  const dials: { isCancelled: boolean }[] = [];
  const connections = watchConnections(
    {
      libp2p: libp2p as unknown as MeshLibp2p,
      mayConnect: () => true,
      onSilent: () => undefined,
      stalledPaths,
      isHidden: () => isHidden,
      redial() {
        const dial = { isCancelled: false };
        dials.push(dial);
        return () => void Object.assign(dial, { isCancelled: true });
      },
    },
    { connectionsMax: 300 },
  );

  function open(direction: 'inbound' | 'outbound', answers = false) {
    const maConn = new EventTarget();
    const hear = () => maConn.dispatchEvent(new Event('message'));
    const own = { isClosed: false, echoCount: 0, hear };
    const detail = {
      remotePeer: toPeerId(node),
      direction,
      direct: true,
      streams: [],
      maConn,
      muxer: { ping: async () => answers && hear() },
      newStream: () => new Promise(() => own.echoCount++),
      abort: () => Object.assign(own, { isClosed: true }),
    };
    libp2p.dispatchEvent(new CustomEvent('connection:open', { detail }));
    return own;
  }

  function runFor(seconds: number): void {
    for (let second = 0; second < seconds; second++) connections.check();
  }
  return { ...connections, node, stalledPaths, dials, open, runFor };
}

test.each([false, true])('a healthy connection causes no dial and no echo (behind a NAT: %s)', (isHidden) => {
  const { open, runFor, doubtAll, dials } = watchOne({ isHidden });
  const connection = open('outbound', true);
  runFor(60);
  doubtAll();
  runFor(60);
  expect([dials, connection.echoCount, connection.isClosed]).toEqual([[], 0, false]);
});

test('a suspicion starts one dial, which the next byte cancels', () => {
  const { open, suspect, node, dials } = watchOne();
  const connection = open('outbound');
  suspect(node);
  suspect(node);
  expect(dials).toEqual([{ isCancelled: false }]);
  connection.hear();
  expect(dials).toEqual([{ isCancelled: true }]);
});

test.each([false, true])(
  'beside a new connection, a suspect one has the time of a ping (it answers: %s)',
  (answers) => {
    const { open, suspect, runFor, node } = watchOne();
    const older = open('outbound');
    suspect(node);
    open('outbound', true);
    if (answers) older.hear();
    runFor(2);
    expect(older.isClosed).toBe(!answers);
  },
);

test('after a sleep, and behind a NAT, an unanswered ping starts a dial', () => {
  const woken = watchOne();
  const hidden = watchOne({ isHidden: true });
  for (const { open } of [woken, hidden]) open('outbound');
  woken.doubtAll();
  woken.runFor(2);
  hidden.runFor(5);
  expect([woken.dials.length, hidden.dials.length]).toEqual([1, 1]);
});

test('a path is stalled once a second silent connection has not echoed large packets', () => {
  const { open, runFor, stalledPaths, node } = watchOne();
  open('outbound');
  runFor(16);
  expect(stalledPaths.isStalled(node)).toBe(false);

  const second = open('outbound');
  runFor(7);
  expect([second.echoCount, second.isClosed, stalledPaths.isStalled(node)]).toEqual([1, true, true]);
});
