import { globSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { MeshPeerComponents } from '../../../node/runtime/mesh-peer.ts';
import { machineRules, streamRules } from '../../../node/runtime/servers/index.ts';
import type { NodeId } from '../../../protocol/brand.ts';
import { nameOf, runFleet } from '../roster/simulated-fleet.ts';
import { sendEverything as act } from './server-actions.ts';
import { pass, runServerWorld, startOn } from './server-world.ts';

const firstSeed = Number(process.env.AMPMESH_TEST_SEED ?? 1);

/** Frames and records travel in base64. */
function hasMarker(packet: string): boolean {
  const decoded = packet.match(/[\w-]{24,}/g)?.map((text) => Buffer.from(text, 'base64url').toString()) ?? [];
  return [packet, ...decoded].some((text) => text.includes('OSPREY'));
}

test.for([{ seed: firstSeed }, { seed: firstSeed + 1 }, { seed: firstSeed + 2, index: 'dht' as const }])(
  'a mesh with a serve-only machine equals one without it, apart from its own data: %j',
  async (init) => {
    const without = await runServerWorld({ ...init, role: 'absent', act });
    const beside = await runServerWorld({ ...init, role: 'serve-only', act });

    expect(beside.seen).toEqual(without.seen);
    expect([beside.outcome, without.outcome]).toEqual(['no', 'no']);
    expect(beside.lines).toEqual([...without.lines, 'req-1 own line']);
    expect(beside.received.filter(hasMarker)).toEqual([]);
  },
);

test('without its limits, the same machine changes everything that the comparison observes', async () => {
  const without = await runServerWorld({ seed: 1, role: 'absent', act });
  const trusted = await runServerWorld({ seed: 1, role: 'trusted', act });

  for (const [aspect, value] of Object.entries(without.seen)) {
    expect.soft(trusted.seen, aspect).not.toHaveProperty(aspect, value);
  }
  expect(trusted.received.some(hasMarker)).toBe(true);
});

test('every kind of packet and stream declares its rule', () => {
  const files = globSync(`${import.meta.dirname}/../../../node/**/*.ts`).filter(
    (file) => !file.endsWith('.test.ts'),
  );
  const code = files.map((file) => readFileSync(file, 'utf8')).join();
  const list = (pattern: RegExp) => new Set(code.matchAll(pattern).map(([, name]) => name!));

  expect(Object.keys(machineRules)).toEqual(
    expect.arrayContaining([...list(/packet: 'machine',\s+machine: '([\w-]+)'/g)]),
  );
  // These three carry packets, addresses and routing tables.
  expect(list(/`\/amp\/\$\{[\w.]+\}\/([\w-]+)\//g)).toEqual(
    new Set([...Object.keys(streamRules), 'direct', 'hello', 'kad', 'run']),
  );
});

test('two members among 70 servers still share the graph, and query them all', async () => {
  const operators: NodeId[] = [];
  const init = {
    hostCount: 71,
    onPeer: (_: number, { transport }: MeshPeerComponents) =>
      operators.length === 0 && operators.push(transport.self),
    settingsOf: () => ({ operators }),
  };

  await runFleet(init, async ({ world, peer, sources, worked }) => {
    const hosts = world.places.slice(0, -1);
    const member = hosts.find(({ node }) => !peer.peers().includes(node))!;
    const servers = hosts.filter((host) => host !== member);
    peer.tokens.admit([{ node: member.node, admitted: true }]);
    peer.tokens.changeNames(
      servers.map(({ node, index }) =>
        peer.tokens.people.planServer(node, { name: nameOf(index), labels: [] }),
      ),
    );
    await pass(10_000);

    const reader = await startOn(member.index, { name: 'reader' });
    await (await startOn(hosts.length, { name: 'writer' })).graph.claim('The disk is full');
    await pass(5_000);

    expect(await reader.graph.query()).toHaveLength(1);
    const { coverage } = await sources.lookup({ identifiers: ['req-1'] });
    expect(coverage.gaps).toEqual([]);
    expect(worked.size).toBe(hosts.length);
  });
});
