/**
 * The upstream behaviour that each patch works around, shown on unpatched libp2p nodes. If a test fails after an upgrade,
 * check whether its patch can be removed.
 */
import crypto from 'node:crypto';
import { generateKeyPair } from '@libp2p/crypto/keys';
import { TopicValidatorResult } from '@libp2p/gossipsub';
import type { Connection, Stream } from '@libp2p/interface';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { untilReal as until } from '../../../test/protocol/ports/world.ts';
import {
  connectStockNodes,
  makePeerId,
  passHeartbeats,
  startStockNode,
  topic,
} from './testing/stock-nodes.ts';

afterEach(() => void vi.restoreAllMocks());

describe('gossip-answers.ts', () => {
  test('gossipsub answers an IWANT with one packet, however large', async () => {
    const { a, b } = await connectStockNodes();
    for (let at = 0; at < 6; at++) await a.pubsub.publish(topic, new Uint8Array(900_000));
    const messageIDs = a.gossip.mcache.getGossipIDs(new Set([topic])).get(topic);
    const send = vi.spyOn(a.gossip, 'sendRpc').mockReturnValue(true);
    // Another peer asks, because this one has already sent IDONTWANT for these messages.
    await a.gossip.handleControlMessage(`${b.id}-other`, { iwant: [{ messageIDs }] });
    expect(send.mock.calls.map(([, packet]) => packet.messages.length)).toEqual([6]);
  });

  test('gossipsub requests offered messages from every peer that offers them, in one list', async () => {
    const { gossip } = await startStockNode();
    const messageIDs = Array.from({ length: 250 }, (_, at) => Uint8Array.of(at));
    for (const peer of ['one', 'other']) {
      const wanted = gossip.handleIHave(peer, [{ topicID: topic, messageIDs }]);
      expect(wanted.map((list) => list.messageIDs.length)).toEqual([250]);
    }
  });
});

test('gossip-arrivals.ts: gossipsub caches the id of a message before a validator can drop it', async () => {
  const { a, b } = await connectStockNodes();
  const cachedCount = Promise.withResolvers<number>();
  b.pubsub.topicValidators.set(topic, () => {
    cachedCount.resolve(b.gossip.seenCache.size);
    return TopicValidatorResult.Ignore;
  });
  await a.pubsub.publish(topic, Uint8Array.of(1));
  expect(await cachedCount.promise).toBe(1);
});

describe('gossip-streams.ts', () => {
  test('gossipsub does not reopen a stream that broke while its connection stayed open', async () => {
    const { a, b, connection } = await connectStockNodes();
    a.gossip.streamsOutbound.get(b.id)!.rawStream.abort(new Error('broken on purpose'));
    await passHeartbeats(a.gossip);
    expect(connection.status).toBe('open');
    expect(a.gossip.streamsOutbound.get(b.id)?.rawStream.writeStatus).not.toBe('writable');
  });

  test('gossipsub opens no stream while another peer does not answer', async () => {
    const { libp2p, gossip } = await startStockNode();
    const newStream = vi.fn(() => Promise.withResolvers<Stream>().promise);
    const silent = {
      status: 'open',
      direction: 'outbound',
      remoteAddr: libp2p.getMultiaddrs()[0],
      newStream,
    };
    for (const peer of [await makePeerId(), await makePeerId()]) {
      gossip.onPeerConnected(peer, silent as unknown as Connection);
    }
    await passHeartbeats(gossip);
    expect(newStream).toHaveBeenCalledTimes(1);
  });
});

test('lazy-gossip.ts: gossipsub forwards to all mesh peers, and has no option for lazy push', async () => {
  const { a, b } = await connectStockNodes();
  expect([...a.gossip.selectPeersToForward(topic)]).toEqual([b.id]);
  // Dlazy concerns only peers outside the mesh.
  expect(Object.keys(a.gossip.opts).filter((name) => /lazy|choke|announce/i.test(name))).toEqual(['Dlazy']);
});

test('kad-routing.ts: kad-dht dials a peer that it merely learns of, and keeps it after it stops', async () => {
  const [a, b] = await Promise.all([startStockNode(), startStockNode()]);
  const peer = { id: b.libp2p.peerId, multiaddrs: b.libp2p.getMultiaddrs() };
  await a.libp2p.peerStore.merge(peer.id, peer);
  await a.dht.onPeerConnect(peer);
  await until('it is in the routing table', () => a.dht.routingTable.size === 1);
  expect(a.libp2p.getConnections(peer.id)).not.toEqual([]);
  await b.libp2p.stop();
  await until('it is disconnected', () => a.libp2p.getConnections(peer.id).length === 0);
  await passHeartbeats(a.gossip);
  expect(a.dht.routingTable.size).toBe(1);
});

describe('small-packets.ts', () => {
  test('libp2p imports a public key into OpenSSL for every signature', async () => {
    const key = await generateKeyPair('Ed25519');
    const data = Uint8Array.of(1);
    const signature = await key.sign(data);
    const importKey = vi.spyOn(crypto, 'createPublicKey');
    for (let at = 0; at < 3; at++) await key.publicKey.verify(data, signature);
    expect(importKey).toHaveBeenCalledTimes(3);
  });

  test('Noise throws and catches an error at the end of a packet', async () => {
    const { a, b, connection } = await connectStockNodes();
    const { muxer } = connection as unknown as {
      muxer: { maConn: { decoder: { lengthDecoder(bytes: unknown): number } } };
    };
    const decode = vi.spyOn(muxer.maConn.decoder, 'lengthDecoder');
    await a.libp2p.services.ping.ping(b.libp2p.peerId);
    expect(decode.mock.results.map(({ type }) => type)).toContain('throw');
  });
});

describe('libp2p-inside.ts', () => {
  test('the public objects offer no upgrader, transport manager or multiplexer ping', async () => {
    const { a, connection } = await connectStockNodes();
    expect(['upgrader', 'transportManager'].filter((name) => name in a.libp2p)).toEqual([]);
    expect('ping' in connection).toBe(false);
  });
});

test('peer-store-cache.ts: the peer store reads its datastore for every lookup', async () => {
  const { libp2p, datastore } = await startStockNode();
  const peer = await makePeerId();
  await libp2p.peerStore.merge(peer, {
    multiaddrs: libp2p.getMultiaddrs().map((multiaddr) => multiaddr.decapsulateCode(421)),
  });
  const read = vi.spyOn(datastore, 'get');
  for (let at = 0; at < 3; at++) await libp2p.peerStore.getInfo(peer);
  expect(read.mock.calls.length).toBeGreaterThanOrEqual(3);
});
