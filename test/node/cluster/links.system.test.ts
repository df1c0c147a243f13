/** What goes wrong between nodes on real networks, each on loopback. The nodes' clock runs fast, so that minutes pass in seconds. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createDirectLanes } from '../../../node/adapters/direct-lanes.ts';
import {
  createLibp2pTransport,
  createSecureRng,
  createSystemClock,
  type Libp2pTransportInit,
} from '../../../node/adapters/index.ts';
import { askForCloser } from '../../../node/adapters/libp2p-patches/kad-routing.ts';
import type { NodeId } from '../../../protocol/brand.ts';
import { utf8 } from '../../../protocol/bytes.ts';
import { releaseFeature } from '../../../protocol/connections/releases.ts';
import type { Clock, TransportEvent } from '../../../protocol/ports.ts';
import { createSimDisk } from '../../../sim/shell/index.ts';
import { until } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';
import { startSlowWire } from './slow-wire.ts';

const topic = '/amp/1/links/commons';
const rng = createSecureRng();
const epochMs = Date.now();
type Running = Awaited<ReturnType<typeof run>>;

async function run(init: Partial<Libp2pTransportInit> = {}, speed = 2) {
  const real = createSystemClock();
  const pace = { speed, atMs: epochMs, realMs: epochMs };
  const nowMs = () => pace.atMs + (real.nowMs() - pace.realMs) * pace.speed;
  const clock: Clock = {
    ...real,
    nowMs,
    setTimer: (dueAtMs, call) => real.setTimer(real.nowMs() + (dueAtMs - nowMs()) / pace.speed, call),
  };
  const seed = init.seed ?? rng.bytes(32);
  const transport = await createLibp2pTransport(
    { store: createSimDisk().open(), clock, rng },
    { seed, meshId: 'links', topics: [topic], listen: ['/ip4/127.0.0.1/tcp/0'], ...init },
  );
  onTestFinished(() => transport.stop().then(real.stop));
  const events: TransportEvent[] = [];
  transport.start((event) => {
    events.push(event);
    if (event.type === 'published') event.verdict('accept');
  });
  transport.subscribe(topic);
  await transport.listening();
  const port = Number(/tcp\/(\d+)/.exec(transport.addresses()[0] ?? '')?.[1]);
  return {
    ...transport,
    port,
    /** What starts the same node again, at the same address. */
    again: { seed, listen: [`/ip4/127.0.0.1/tcp/${port}`] },
    at: (other: number) => `/ip4/127.0.0.1/tcp/${other}/p2p/${transport.libp2p.peerId}`,
    count: (type: TransportEvent['type']) => events.filter((event) => event.type === type).length,
    setSpeed: (next: number) => Object.assign(pace, { atMs: nowMs(), realMs: real.nowMs(), speed: next }),
    said: () =>
      transport.links
        .problems()
        .map(({ what }) => what)
        .join('\n'),
  };
}

const meet = (a: Running, b: Running) =>
  until(() => a.peers().includes(b.self) && b.peers().includes(a.self));

async function gossip(from: Running, to: Running): Promise<void> {
  const before = to.count('published');
  await until(() => {
    from.publish(topic, rng.bytes(8));
    return to.count('published') > before;
  });
}

test('beacons reach a node of a small mesh that is not connected to their publisher', async () => {
  const hub = await run({ beaconTopic: topic });
  const spokes = await Promise.all(
    [1, 2, 3, 4, 5].map(() => run({ bootstrap: hub.addresses(), listen: [] })),
  );
  for (const spoke of spokes) await gossip(hub, spoke);
  await gossip(spokes[0]!, spokes[1]!);
});

test('a beacon that a large mesh does not forward is fetched by the nodes that missed it', async () => {
  const lazy = { beaconTopic: topic, isBeacon: () => true, connectionsWanted: 2 };
  const hub = await run(lazy);
  const spoke = () => run({ ...lazy, bootstrap: hub.addresses(), listen: [] });
  const a = await spoke();
  const b = await spoke();
  // Gossipsub itself advertises nothing to the peers in its mesh.
  const pubsub = hub.libp2p.services.pubsub as unknown as { getMeshPeers(topic: string): string[] };
  await until(() => pubsub.getMeshPeers(topic).length === 2);
  a.publish(topic, rng.bytes(8));
  await until(() => b.count('published') === 1);
});

test('a DHT request connects to none of the nodes that it returns, and returns no node that has left', async () => {
  const [hub, named, asker] = await Promise.all([1, 2, 3].map(() => run({ connectionsWanted: 0 })));
  for (const node of [named!, asker!]) await node.dial(hub!.at(hub!.port));
  const ask = async () =>
    (await askForCloser(asker!.libp2p, hub!.libp2p.peerId, rng.bytes(32), AbortSignal.timeout(10_000))).map(
      String,
    );
  for (let round = 0; round < 10; round++) await expect.poll(ask).toEqual([String(named!.libp2p.peerId)]);
  expect(asker!.peers()).toEqual([hub!.self]);
  await named!.stop();
  await expect.poll(ask).toEqual([]);
});

test('the DHT still returns a node that has been connected for hours', async () => {
  const [hub, named, asker] = await Promise.all([1, 2, 3].map(() => run({ connectionsWanted: 0 }, 1)));
  for (const node of [named!, asker!]) await node.dial(hub!.at(hub!.port));
  const ask = () =>
    askForCloser(asker!.libp2p, hub!.libp2p.peerId, rng.bytes(32), AbortSignal.timeout(10_000));
  await expect.poll(ask).toHaveLength(1);
  const now = Date.now;
  const spy = vi.spyOn(Date, 'now').mockImplementation(() => now() + 2 * 3_600_000);
  onTestFinished(() => spy.mockRestore());
  expect(await ask()).toHaveLength(1);
});

test.each([0, 1])('gossip goes on when connection %d of two ends', async (which) => {
  const a = await run();
  const b = await run({ bootstrap: a.addresses() });
  await Promise.all([gossip(a, b), gossip(b, a)]);
  await a.libp2p.dial(multiaddr(b.addresses()[0]), { force: true });
  await new Promise((resolve) => a.libp2p.addEventListener('peer:identify', resolve));
  a.libp2p.getConnections()[which]!.abort(new Error('on purpose'));
  await until(() => b.connectionList().length === a.connectionList().length);
  for (let round = 0; round < 3; round++) await Promise.all([gossip(a, b), gossip(b, a)]);
});

test('a silent address does not hide the one that answers', async () => {
  const a = await run();
  const wire = await startSlowWire(a.port);
  wire.isSilent = true;
  await meet(a, await run({ bootstrap: [a.at(wire.port), a.at(a.port)] }, 4));
});

test('a message that waits for a dial is sent as soon as the other node connects', async () => {
  const a = await run();
  const wire = await startSlowWire(a.port);
  wire.isSilent = true;
  const b = await run({ bootstrap: [a.at(wire.port)], dialTimeoutMs: 600_000 });
  b.send(a.self, utf8('waits'));
  expect(b.lags?.().get(a.self)).toBeGreaterThan(5_000);
  await a.dial(b.at(b.port));
  await until(() => a.count('direct') === 1);
});

test('a stream has its full time to open after a long dial', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const openStream = vi.fn((_to: NodeId, _signal: AbortSignal) => new Promise<never>(() => undefined));
  const parts = { clock: createSystemClock(), rng, openStream, onDirect: vi.fn(), onSendFailed: vi.fn() };
  const lanes = createDirectLanes(parts, { dialTimeoutMs: 15_000 });
  const hasEndedAfter = (ms: number) => vi.advanceTimersByTime(ms) && openStream.mock.lastCall![1].aborted;
  lanes.send('far' as NodeId, utf8('waits'));
  expect(hasEndedAfter(14_000)).toBe(false);
  lanes.wake('far' as NodeId);
  expect([hasEndedAfter(14_000), hasEndedAfter(2_000)]).toEqual([false, true]);
});

test('a dial in progress uses an address learned from a neighbour', async () => {
  const relay = await run({ isRelay: true });
  const a = await run({ bootstrap: relay.addresses(), listen: [], connectionsWanted: 0, isDhtServer: false });
  await meet(a, relay);
  const wire = await startSlowWire(relay.port);
  wire.isSilent = true;
  const bootstrap = [a.at(wire.port), ...relay.addresses()];
  await meet(a, await run({ bootstrap, listen: [], dialTimeoutMs: 600_000, isDhtServer: false }));
});

test.runIf(isLong)('a message that takes 25 real seconds arrives', async () => {
  const a = await run({ connectionsWanted: 0 }, 1);
  const wire = await startSlowWire(a.port, 10_000);
  const b = await run({ listen: [], connectionsWanted: 0 }, 1);
  await b.dial(a.at(wire.port));
  await meet(a, b);
  b.send(a.self, new Uint8Array(250_000));
  await until(() => a.count('direct') + b.count('peer-down') > 0);
  expect([a.count('direct'), b.count('peer-down')]).toEqual([1, 0]);
});

test('a slow link stays while bytes come, and a silent one ends', async () => {
  const a = await run({ connectionsWanted: 0 });
  const wire = await startSlowWire(a.port, 100_000);
  const b = await run({ listen: [], connectionsWanted: 0 });
  await b.dial(a.at(wire.port));
  await meet(a, b);
  b.send(a.self, utf8('first'));
  await until(() => a.count('direct') === 1);
  // To `a` the message takes about a minute.
  a.setSpeed(25);
  b.send(a.self, new Uint8Array(250_000));
  await until(() => a.count('direct') === 2);
  expect(a.count('peer-down')).toBe(0);
  wire.isSilent = true;
  await until(() => a.count('peer-down') === 1);
});

test('two nodes that nobody can dial meet through a relay, also after its restart', async () => {
  const relay = await run({ isRelay: true });
  const a = await run({ bootstrap: relay.addresses(), listen: [] });
  const b = await run({ listen: [`${relay.addresses()[0]}/p2p-circuit`] });
  await meet(a, b);
  await relay.stop();
  await until(() => a.peers().length + b.peers().length === 0);
  await run({ ...relay.again, isRelay: true });
  await meet(a, b);
  await until(() => b.addresses().length > 0);
  b.send(a.self, utf8('through the relay'));
  await until(() => a.count('direct') === 1);
  for (const [one, other] of [
    [a, b],
    [b, a],
  ] as const) {
    expect(one.connectionList().find(({ node }) => node === other.self)?.isRelayed).toBe(true);
  }
});

test('a hidden node is reached through the DHT server that it joined, which the sender did not know', async () => {
  const lone = { connectionsWanted: 0 };
  const far = await run({ ...lone, isRelay: true });
  const near = await run({ ...lone, bootstrap: far.addresses() });
  const hide = ({ addresses }: Running) =>
    run({ ...lone, bootstrap: addresses(), listen: [], isDhtServer: false });
  const a = await hide(near);
  const b = await hide(far);
  await Promise.all([meet(a, near), meet(near, far), meet(b, far)]);
  await until(() => {
    a.send(b.self, utf8('hello'));
    return b.count('direct') > 0;
  });
  expect(a.connectionList()).toContainEqual(expect.objectContaining({ node: b.self, isRelayed: true }));
});

test('a relayed connection that carries nothing after its handshake is soon given up', async () => {
  const relay = await run({ isRelay: true });
  const a = await run({ bootstrap: relay.addresses(), listen: [] }, 4);
  let deaf: Connection | undefined;
  a.libp2p.addEventListener('connection:open', ({ detail }) => {
    if (detail.direct || deaf !== undefined) return;
    deaf = detail;
    Reflect.get(detail, 'maConn').pause();
  });
  await run({ listen: [`${relay.addresses()[0]}/p2p-circuit`], connectionsWanted: 0 }, 1);
  await until(() => deaf !== undefined);
  // A node looks once a second of its clock, and on a busy machine as late as this loop.
  for (let second = 0; second < 11 && deaf!.status === 'open'; second++) await sleep(250);
  expect(deaf!.status).not.toBe('open');
});

test('a bootstrap address without a name leads to whoever listens there next', async () => {
  const first = await run();
  const b = await run({ bootstrap: first.again.listen });
  await meet(first, b);
  await first.stop();
  await meet(await run({ listen: first.again.listen }), b);
});

test('a peer that was met is dialled again after twenty failures', async () => {
  const a = await run();
  const b = await run();
  await b.dial(a.at(a.port));
  await meet(a, b);
  await a.stop();
  let failureCount = 0;
  const wall = createServer((socket) => socket.resetAndDestroy()).listen(a.port, '127.0.0.1');
  onTestFinished(() => void wall.close());
  wall.on('connection', () => failureCount++);
  b.setSpeed(200);
  await until(() => failureCount >= 20);
  await once(wall.close(), 'close');
  b.setSpeed(10);
  await meet(await run(a.again), b);
});

test('a long list of message ids is read whole, and sent in parts that the first release reads', async () => {
  const a = await run();
  const b = await run({ bootstrap: a.addresses() });
  await gossip(b, a);
  type Offer = { topicID: string; messageIDs: Uint8Array[] };
  const inside = (node: Running) =>
    node.libp2p.services.pubsub as unknown as {
      sendRpc(to: string, packet: object): void;
      pushGossip(to: string, offer: Offer): void;
      handleIHave(from: string, offers: Offer[]): unknown[];
    };
  const lengths: number[] = [];
  inside(a).handleIHave = (_from, offers) => {
    lengths.push(
      ...offers.filter(({ topicID }) => topicID === 'many').map(({ messageIDs }) => messageIDs.length),
    );
    return [];
  };
  const offer = { topicID: 'many', messageIDs: Array.from({ length: 450 }, () => rng.bytes(46)) };
  inside(b).sendRpc(String(a.libp2p.peerId), {
    subscriptions: [],
    messages: [],
    control: { ihave: [offer] },
  });
  inside(b).pushGossip(String(a.libp2p.peerId), offer);
  await expect.poll(() => lengths).toEqual([450, 200, 200, 50]);
});

test('a node that is connected to the whole mesh does not refresh its DHT buckets', async () => {
  const a = await run();
  const { dht } = a.libp2p.services;
  const { peerRouting } = Reflect.get(dht, 'routingTableRefresh');
  const lookUp = vi.spyOn(peerRouting, 'getClosestPeers');
  const isLookingUp = async () => {
    lookUp.mockClear();
    await dht.refreshRoutingTable();
    return lookUp.mock.calls.length > 0;
  };
  expect(await isLookingUp()).toBe(true);
  await meet(a, await run({ bootstrap: a.addresses() }));
  await until(async () => !(await isLookingUp()));
});

test('a full node frees a connection for a newcomer', async () => {
  const full = await run({ connectionsMax: 2, connectionsWanted: 0 });
  for (let count = 0; count < 3; count++) {
    const newcomer = await run({ connectionsWanted: 0, isDhtServer: false });
    await newcomer.dial(full.at(full.port));
    await meet(full, newcomer);
  }
  expect(full.connectionList().length).toBeLessThanOrEqual(2);
});

test('a neighbour that is connected and takes no gossip is named', async () => {
  const a = await run({ card: { name: 'deaf', release: '0.13.0', features: [releaseFeature] } });
  await a.libp2p.unhandle(a.libp2p.getProtocols().filter((name) => name.includes('meshsub')));
  const b = await run({ bootstrap: a.addresses() }, 15);
  await until(() => /"deaf" .* is connected, but broadcasts do not get through/.test(b.said()));
});

test('a lost neighbour with the same private address as this node is not taken for another node', async () => {
  const relay = await run();
  const here = await run();
  const twin = await run({ announce: [`/ip4/127.0.0.1/tcp/${here.port}`], bootstrap: here.addresses() });
  here.links.setBootstrap(relay.addresses());
  await Promise.all([meet(here, twin), meet(here, relay)]);
  await until(() => here.links.neighbours().filter(({ name }) => name !== undefined).length === 2);
  await Promise.all([relay.stop(), twin.stop()]);
  here.setSpeed(8);
  await until(() => here.links.awaited().length === 0 && /no node is listening there/.test(here.said()));
  expect(here.said()).not.toMatch(/not the expected node/);
});

test('a node that reaches nobody says why', async () => {
  const swarmKey = rng.bytes(32);
  const a = await run({ swarmKey });
  const gone = await run();
  await gone.stop();
  const cases: [Partial<Libp2pTransportInit>, RegExp][] = [
    [{ swarmKey: rng.bytes(32) }, /during the handshake/],
    [{}, /during the handshake/],
    [{ swarmKey, meshId: 'other' }, /mesh with a different name/],
    [{ swarmKey, bootstrap: [gone.at(a.port)] }, /not the expected node/],
    [{ bootstrap: [gone.at(gone.port)] }, /no node is listening there/],
  ];
  await Promise.all(
    cases.map(async ([init, words]) => {
      const { said } = await run({ bootstrap: a.addresses(), ...init }, 8);
      await expect.poll(said).toMatch(words);
    }),
  );
});
