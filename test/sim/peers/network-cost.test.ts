/** The simulator's model of connections: what hidden nodes cost, and that a distant search still finds them. */
import { expect, test } from 'vitest';
import type { Did } from '../../../protocol/brand.ts';
import { capabilityOf } from '../../../sim/peers/capability-texts.ts';
import { defineBehaviour, PeerWorld } from '../../../sim/peers/index.ts';
import { runPeers } from '../../../sim/peers/peers-model.ts';
import { Workload } from '../../../sim/peers/workload.ts';

const link = { latency: { kind: 'constant', ms: 100 } } as const;

test('a scenario reports bytes and connections, and a relay sends more than its share', () => {
  const run = (hiddenShare: number) => {
    const phases = { bootMs: 1_000, runMs: 4_000, settleMs: 15_000 };
    return runPeers({ peers: 6, network: link, phases, connections: { hiddenShare } }, 1).result.metrics;
  };
  const open = run(0);
  const hidden = run(0.8);
  expect([open.connectionsPerNode, open.evictions]).toEqual([5, 0]);
  expect(hidden.bytesPerNodeSecondMax).toBeGreaterThan(2 * open.bytesPerNodeSecondMax!);
});

test('a search finds a hidden agent whose dial takes longer than a probe', () => {
  const world = new PeerWorld({
    seed: 1,
    peerCount: 50,
    index: 'dht',
    dialCount: 17,
    link,
    connections: { hiddenShare: 0.7 },
    behaviour: defineBehaviour((index) => ({ capability: capabilityOf(index), on: () => undefined })),
  });
  new Workload(world).populate(2_000);
  world.run(65_000);
  const asker = world.agents[1]!;
  const hidden = world.agents.filter(({ home }) => home > 1 && world.connections!.isHidden[home] === 1);
  const found: string[] = [];
  for (const { index, did } of hidden) {
    world.places[1]!.peer!.capabilities.find(
      { text: capabilityOf(index) },
      asker.did as Did,
      'dht',
      ({ agents }) => {
        if (agents.some(({ agent }) => agent === did)) found.push(did!);
      },
    );
  }
  world.run(15_000);
  expect(found).toHaveLength(hidden.length);
});
