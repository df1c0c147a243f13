/** `index: auto` in simulation, with the switch lowered from 64 nodes to 24. */
import { expect, test, vi } from 'vitest';
import type { IndexChoice } from '../../../node/runtime/discovery/index.ts';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import type { Did } from '../../../protocol/brand.ts';
import { defineBehaviour, PeerWorld } from '../../../sim/peers/index.ts';

vi.setConfig({ testTimeout: 120_000 });

const skills = ['Translate French contracts', 'Repair bicycles', 'Tune PostgreSQL queries', 'Bake bread'];

function createMesh(peerCount: number, others: Record<string, IndexChoice> = {}) {
  const received: string[] = [];
  const world = new PeerWorld({
    seed: 3,
    peerCount,
    dialCount: 3,
    eventsMax: 100,
    link: { latency: { kind: 'uniform', minMs: 5, maxMs: 50 } },
    behaviour: defineBehaviour((index) => ({
      capability: skills[index % skills.length]!,
      on: (message) => void (message.type === 'question' && received.push(String(message.content))),
    })),
    createPeer: (components, init) =>
      createMeshPeer(components, { ...init, index: others[init.nodeName] ?? 'auto', gossipNodesMax: 24 }),
  });
  const running = () => world.places.flatMap(({ peer }) => peer ?? []);
  const agentAt = (home: number) => world.agents.find((agent) => agent.home === home)!;
  return {
    world,
    /** Starts nodes, each with one agent, and lets the mesh settle. */
    start(from: number, to: number) {
      for (let index = from; index < to; index++) {
        world.boot(index);
        world.join(index);
        world.run(200);
      }
      world.run(30_000);
    },
    modes: () => [...new Set(running().map(({ capabilities }) => capabilities.mode))],
    /** Whether the agent on one node finds the agent on another, and can send it a message. */
    reaches(from: number, to: number, via?: 'dht'): boolean {
      const asker = agentAt(from);
      const wanted = agentAt(to);
      const query = { text: skills[world.agents.indexOf(wanted) % skills.length]!, limit: 20 };
      let isFound = false;
      world.places[from]!.peer!.capabilities.find(query, asker.did as Did, via, ({ agents }) => {
        isFound = agents.some(({ agent }) => agent === wanted.did);
      });
      const content = `at ${world.nowMs}`;
      asker.send({ type: 'question', to: wanted.did, content });
      world.run(5_000);
      return isFound && received.includes(content);
    },
  };
}

test('a growing mesh switches to the DHT, new nodes follow, and a shrunken mesh returns', () => {
  const { world, start, modes, reaches } = createMesh(32);
  start(0, 4);
  expect([modes(), reaches(0, 3), reaches(0, 3, 'dht')]).toEqual([['both'], true, true]);
  start(4, 20);
  expect([modes(), reaches(1, 19), reaches(19, 1, 'dht')]).toEqual([['both'], true, true]);
  start(20, 28);
  expect([modes(), reaches(2, 27), reaches(27, 2)]).toEqual([['dht'], true, true]);
  expect(world.places[0]!.peer!.capabilities.index.sizes().recordCount).toBe(1);
  start(28, 32);
  expect([modes(), reaches(3, 31), reaches(31, 3)]).toEqual([['dht'], true, true]);
  for (let index = 4; index < 32; index++) world.crash(index);
  world.run(420_000);
  expect([modes(), reaches(0, 3), reaches(3, 1)]).toEqual([['both'], true, true]);
});

test('a node that knows only gossip brings a switched mesh back, until it leaves', () => {
  const { world, start, modes, reaches } = createMesh(28, { n27: 'gossip' });
  start(0, 27);
  expect(modes()).toEqual(['dht']);
  start(27, 28);
  expect([modes(), reaches(27, 5), reaches(6, 27), reaches(6, 5)]).toEqual([
    ['both', 'gossip'],
    true,
    true,
    true,
  ]);
  world.crash(27);
  world.run(30_000);
  expect(modes()).toEqual(['dht']);
});

test('a small mesh finds the agents of a node that uses only the DHT, and of one that uses only gossip', () => {
  const { start, reaches } = createMesh(4, { n2: 'dht', n3: 'gossip' });
  start(0, 4);
  expect([reaches(0, 2), reaches(2, 0), reaches(0, 3), reaches(3, 0)]).toEqual([true, true, true, true]);
});
