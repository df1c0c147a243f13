/** Heartbeats are rare in an idle mesh, and failures are still noticed within three short intervals. */
import { expect, test } from 'vitest';
import { beaconIntervalMs } from '../../../discovery/presence.ts';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import { defineBehaviour, PeerWorld } from '../../../sim/peers/index.ts';

/** The last node is not started. Nodes in `mute` lose every packet without losing a connection. */
function startMesh(count: number, { oneWayMs = 20 } = {}) {
  const mute = new Set<string>();
  const world: PeerWorld = new PeerWorld({
    seed: 3,
    peerCount: count + 1,
    link: { latency: { kind: 'constant', ms: oneWayMs } },
    behaviour: defineBehaviour((index) => ({ capability: `Counts stock ${index}`, on: () => undefined })),
    createPeer({ transport: inner, ...parts }, init) {
      const transport: typeof inner = {
        self: inner.self,
        bytesMax: inner.bytesMax,
        publishBytesMax: inner.publishBytesMax,
        start: (listener) => inner.start(listener),
        subscribe: (topic) => inner.subscribe(topic),
        unsubscribe: (topic) => inner.unsubscribe(topic),
        peers: () => inner.peers(),
        publish: (topic, bytes) => void (mute.has(inner.self) || inner.publish(topic, bytes)),
        send: (to, bytes) => void (mute.has(inner.self) || inner.send(to, bytes)),
      };
      return createMeshPeer({ ...parts, transport }, init);
    },
  });
  const downs: string[] = [];
  for (let index = 0; index < count; index++) {
    world.boot(index).events.watch(({ kind }) => void (/^nodes?-down$/.test(kind) && downs.push(kind)));
    world.join(index);
  }
  world.run(30_000);
  const upCounts = (indices: readonly number[]) =>
    indices.map((index) => world.places[index]!.peer!.capabilities.index.nodesUp().length);
  return { world, mute, downs, upCounts };
}

test.each([5, 32])('%d idle nodes each publish about one heartbeat in 60 short intervals', (count) => {
  const { world, downs } = startMesh(count);
  const before = world.gossip.network.counters.published;
  world.run(240 * beaconIntervalMs(count));
  expect((world.gossip.network.counters.published - before) / count).toBe(4);
  expect(downs).toEqual([]);
});

test.each([
  [5, 'killed'],
  [5, 'silent'],
  [32, 'killed'],
  [32, 'silent'],
])('among %d nodes, two that are %s are noticed within three short intervals', (count, how) => {
  const { world, mute, upCounts } = startMesh(count);
  for (const index of [3, 4]) how === 'killed' ? world.crash(index) : mute.add(world.places[index]!.node);
  world.run(3 * beaconIntervalMs(count));
  expect(upCounts([0, 1, 2])).toEqual([count - 2, count - 2, count - 2]);
  for (const index of [3, 4]) how === 'killed' ? world.boot(index) : mute.clear();
  world.run(3 * beaconIntervalMs(count));
  expect(upCounts([0, 1, 2, 3, 4])).toEqual(Array(5).fill(count));
});

test('one roll call finds the other half of a partitioned mesh, and healing brings it back', () => {
  const { world, upCounts } = startMesh(12);
  const nodes = world.places.map(({ node }) => node);
  world.gossip.partition([nodes.slice(0, 5), nodes.slice(5)]);
  world.run(6_000);
  expect(upCounts([0, 11])).toEqual([5, 7]);
  world.gossip.heal();
  world.run(6_000);
  expect(upCounts([0, 11])).toEqual([12, 12]);
});

test('a roll call over round trips of 1.2 s loses no living node', () => {
  const { world, downs, upCounts } = startMesh(8, { oneWayMs: 600 });
  world.crash(7);
  world.run(60_000);
  expect(downs).toEqual(Array(7).fill('node-down'));
  expect(upCounts([0, 3, 6])).toEqual([7, 7, 7]);
});

test('a node that often stalls causes one roll call, and is watched closely again once it is steady', () => {
  const { world, mute, downs, upCounts } = startMesh(12);
  const { node } = world.places[3]!;
  function stall(count: number): number {
    const before = world.gossip.network.counters.published;
    for (let at = 0; at < count; at++) {
      mute.add(node);
      world.run(2_000);
      mute.clear();
      world.run(8_000);
    }
    return world.gossip.network.counters.published - before;
  }
  stall(1);
  // In four minutes, each node renews its lease twice. A single roll call would add two heartbeats for each.
  expect(stall(24)).toBeLessThan(4 * 12);
  expect(downs).toEqual([]);
  world.run(120_000);
  mute.add(node);
  world.run(3 * beaconIntervalMs(12));
  expect(upCounts([0, 1, 2])).toEqual([11, 11, 11]);
});
