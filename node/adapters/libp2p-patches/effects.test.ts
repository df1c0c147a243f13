/** The effect of each patch on real libp2p nodes. A patch whose target has changed would otherwise do nothing, unnoticed. */
import crypto from 'node:crypto';
import { generateKeyPair } from '@libp2p/crypto/keys';
import type { Connection, Stream } from '@libp2p/interface';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { partial } from '../../../test/harness/partial.ts';
import { untilReal as until } from '../../../test/protocol/ports/world.ts';
import type { MeshLibp2p } from '../libp2p-node.ts';
import { limitGossipAnswers } from './gossip-answers.ts';
import { limitGossipArrivals } from './gossip-arrivals.ts';
import { limitGossipAudience } from './gossip-audience.ts';
import { monitorGossipStreams } from './gossip-streams.ts';
import { noteDhtRole, routeByConnections, spareRefreshes } from './kad-routing.ts';
import { gossipLazily } from './lazy-gossip.ts';
import { cachePeerStore } from './peer-store-cache.ts';
import { leanNoise, verifyWithSodium } from './small-packets.ts';
import { widenWindow } from './stream-window.ts';
import {
  connectStockNodes,
  makePeerId,
  passHeartbeats,
  startStockNode,
  topic,
} from './testing/stock-nodes.ts';

type StockNode = Awaited<ReturnType<typeof startStockNode>>;

afterEach(() => void vi.restoreAllMocks());

/** Collects the first byte of each message. */
function listen({ pubsub }: StockNode): number[] {
  const heard: number[] = [];
  pubsub.addEventListener('message', ({ detail }) => void heard.push(detail.data[0]!));
  return heard;
}

describe('gossip-answers.ts', () => {
  test('an IWANT is answered in small packets', async () => {
    const { a, b } = await connectStockNodes();
    limitGossipAnswers(a.pubsub);
    for (let at = 0; at < 3; at++) await a.pubsub.publish(topic, new Uint8Array(150_000));
    const messageIDs = a.gossip.mcache.getGossipIDs(new Set([topic])).get(topic);
    const send = vi.spyOn(a.gossip, 'sendRpc').mockReturnValue(true);

    await a.gossip.handleControlMessage(`${b.id}-other`, { iwant: [{ messageIDs }] });
    expect(send.mock.calls.map(([, packet]) => packet.messages.length)).toEqual([1, 1, 1]);
  });

  test('offered messages are requested from one peer, in short lists', async () => {
    const { gossip } = await startStockNode();
    limitGossipAnswers(gossip);
    const messageIDs = Array.from({ length: 250 }, (_, at) => Uint8Array.of(at));
    const request = (peer: string) =>
      gossip.handleIHave(peer, [{ topicID: topic, messageIDs }]).map((list) => list.messageIDs.length);

    expect([request('one'), request('other')]).toEqual([[200, 50], []]);
  });
});

test('gossip-arrivals.ts: a message over the limit is neither cached nor delivered', async () => {
  const { a, b } = await connectStockNodes();
  limitGossipArrivals(b.pubsub, vi.fn(() => true).mockReturnValueOnce(false));
  // The sender would offer the dropped message again.
  vi.spyOn(b.gossip, 'handleIHave').mockReturnValue([]);
  const heard = listen(b);

  for (const byte of [1, 2]) await a.pubsub.publish(topic, Uint8Array.of(byte));
  await until('the second has arrived', () => heard.includes(2));
  expect([heard, b.gossip.seenCache.size]).toEqual([[2], 1]);
});

test('gossip-audience.ts: a refused peer gets no message of the topic', async () => {
  const { a, b } = await connectStockNodes();
  let mayHear = false;
  limitGossipAudience(a.pubsub, () => mayHear);
  const heard = listen(b);

  await a.pubsub.publish(topic, Uint8Array.of(1));
  await passHeartbeats(a.gossip);
  expect(heard).toEqual([]);

  mayHear = true;
  await a.pubsub.publish(topic, Uint8Array.of(2));
  await until('an admitted peer gets it', () => heard.includes(2));
});

describe('gossip-streams.ts', () => {
  test('a broken stream is reopened', async () => {
    const { a, b } = await connectStockNodes();
    const monitor = monitorGossipStreams(a.gossip, (peer) => a.libp2p.getConnections(peer));
    a.gossip.streamsOutbound.get(b.id)!.rawStream.abort(new Error('broken on purpose'));

    monitor.check([b.libp2p.peerId]);
    await until('it is open', () => a.gossip.streamsOutbound.get(b.id)?.rawStream.writeStatus === 'writable');
  });

  test('a peer that does not answer delays no other', async () => {
    const { libp2p, gossip } = await startStockNode();
    monitorGossipStreams(gossip, () => []);
    const newStream = vi.fn(() => Promise.withResolvers<Stream>().promise);
    const remoteAddr = libp2p.getMultiaddrs()[0];
    const silent = partial<Connection>({ status: 'open', direction: 'outbound', remoteAddr, newStream });

    for (const peer of [await makePeerId(), await makePeerId()]) gossip.onPeerConnected(peer, silent);
    await passHeartbeats(gossip);
    expect(newStream).toHaveBeenCalledTimes(2);
  });
});

test.each([
  { kind: 'a lazy heartbeat', beaconTopic: topic, isWellConnected: false, forwardCount: 0 },
  { kind: 'a message that its publisher has sent to all', isWellConnected: true, forwardCount: 0 },
  { kind: 'a message of a publisher with other neighbours', isWellConnected: false, forwardCount: 1 },
])('lazy-gossip.ts: $kind is forwarded $forwardCount times, and still arrives', async (row) => {
  const { a, b: relay } = await connectStockNodes();
  const far = await startStockNode();
  // The ends would find each other through the DHT.
  for (const { dht } of [a, far]) dht.onPeerConnect = async () => undefined;
  gossipLazily(relay.pubsub, {
    beaconTopic: row.beaconTopic,
    isLazy: () => row.beaconTopic !== undefined,
    isLazyMessage: () => false,
    wellConnected: () => new Set(row.isWellConnected ? [a.id] : []),
    drawLot: () => 0,
  });
  await far.libp2p.dial(relay.libp2p.getMultiaddrs());
  await until('the relay has both in its mesh', () => relay.gossip.mesh.get(topic)?.size === 2);
  const select = vi.spyOn(relay.gossip, 'selectPeersToForward');
  const offers = vi.spyOn(far.gossip, 'handleIHave');
  const heard = listen(far);

  await a.pubsub.publish(topic, Uint8Array.of(1));
  await until('it has arrived', () => heard.length > 0);
  if (row.forwardCount === 0) await until('it was offered', () => offers.mock.calls.length > 0);
  expect(select.mock.results.map(({ value }) => value.size)).toEqual([row.forwardCount]);
});

describe('kad-routing.ts', () => {
  const asMesh = ({ libp2p }: StockNode) => libp2p as unknown as MeshLibp2p;

  test('the table has only connected servers', async () => {
    const [a, b] = await Promise.all([startStockNode(), startStockNode()]);
    routeByConnections(asMesh(a));
    const peer = { id: b.libp2p.peerId, multiaddrs: b.libp2p.getMultiaddrs() };
    const hasSize = (size: number) => until(`the table has ${size}`, () => a.dht.routingTable.size === size);

    await a.dht.onPeerConnect(peer);
    expect([a.dht.routingTable.size, a.libp2p.getConnections()]).toEqual([0, []]);

    await a.libp2p.dial(peer.multiaddrs);
    await hasSize(1);
    noteDhtRole(asMesh(a), peer.id, true);
    await hasSize(0);
    noteDhtRole(asMesh(a), peer.id, false);
    await hasSize(1);
    await b.libp2p.stop();
    await hasSize(0);
  });

  test.each([false, true])('a refresh looks up nothing if the table is complete: %s', async (isComplete) => {
    const { a } = await connectStockNodes();
    spareRefreshes(asMesh(a), () => isComplete);
    const refresher = a.dht.routingTableRefresh;
    const lookUp = vi.spyOn(refresher.peerRouting, 'getClosestPeers').mockImplementation(async function* () {
      yield* [];
    });
    const refreshBucket = vi.spyOn(refresher, '_refreshCommonPrefixLength');

    refresher.refreshTable(true);
    await until('a bucket is refreshed', () =>
      refreshBucket.mock.settledResults.some(({ type }) => type !== 'incomplete'),
    );
    expect(lookUp.mock.calls.length === 0).toBe(isComplete);
  });
});

describe('small-packets.ts', () => {
  test('a valid signature needs no OpenSSL, and an invalid one is refused', async () => {
    const key = await generateKeyPair('Ed25519');
    verifyWithSodium(key.publicKey);
    const signature = await key.sign(Uint8Array.of(1));
    const importKey = vi.spyOn(crypto, 'createPublicKey');

    expect(await key.publicKey.verify(Uint8Array.of(1), signature)).toBe(true);
    expect(importKey).not.toHaveBeenCalled();
    expect(await key.publicKey.verify(Uint8Array.of(2), signature)).toBe(false);
  });

  test('Noise throws no error at the end of a packet', async () => {
    const { a, b, connection } = await connectStockNodes(leanNoise);
    const { muxer } = connection as unknown as {
      muxer: { maConn: { decoder: { lengthDecoder(bytes: unknown): number } } };
    };
    const decode = vi.spyOn(muxer.maConn.decoder, 'lengthDecoder');

    await a.libp2p.services.ping.ping(b.libp2p.peerId);
    expect(new Set(decode.mock.results.map(({ type }) => type))).toEqual(new Set(['return']));
  });
});

test('stream-window.ts: the other side may send a whole widened window ahead', async () => {
  const { a, b, connection } = await connectStockNodes();
  const far = Promise.withResolvers<Stream & { sendWindowCapacity?: number }>();
  await b.libp2p.handle('/file/1', (stream) => far.resolve(stream));
  const stream = await a.libp2p.dialProtocol(connection.remotePeer, '/file/1');
  const sender = await far.promise;
  expect(sender.sendWindowCapacity).toBeLessThan(2 ** 20);

  widenWindow(stream, 2 ** 23);
  await until('the sender has the window', () => sender.sendWindowCapacity === 2 ** 23);
});

test('peer-store-cache.ts: a lookup reads no record, and sees a change', async () => {
  const { libp2p, datastore } = await startStockNode();
  cachePeerStore(libp2p, partial({ nowMs: () => 1 }));
  const peer = await makePeerId();
  const multiaddrs = libp2p.getMultiaddrs().map((multiaddr) => multiaddr.decapsulateCode(421));
  await libp2p.peerStore.merge(peer, { protocols: ['/file/1'] });
  await libp2p.peerStore.merge(peer, { multiaddrs });
  const read = vi.spyOn(datastore, 'get');

  await libp2p.peerStore.merge(peer, { multiaddrs });
  expect((await libp2p.peerStore.getInfo(peer)).multiaddrs.map(String)).toEqual(multiaddrs.map(String));
  expect(read).not.toHaveBeenCalled();
});
