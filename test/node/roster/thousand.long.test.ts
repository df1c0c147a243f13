/** Prints the cost of a question to a large fleet. The figures count bytes in virtual time, so they are the same on every machine. */
import { expect, test } from 'vitest';
import { isCallPacket } from '../../../node/runtime/core/index.ts';
import type { MeshPeerComponents } from '../../../node/runtime/mesh-peer.ts';
import { faults } from './host-logs.ts';
import { checkManyEqualOne } from './many-equal-one.ts';
import { countSql, pass, runFleet } from './simulated-fleet.ts';

const idleMs = 60_000;
const renewalMs = 12 * 3_600_000;
/** TCP, Noise and Yamux headers, and an acknowledgement. */
const packetOverheadBytes = 170;
/** Gossipsub's largest mesh degree. No node receives more copies of an entry. */
const copiesMax = 12;

function measure(hostCount: number) {
  const sent = { roster: 0, calls: 0 };
  function onPeer(_host: number, { transport }: MeshPeerComponents): void {
    const send = transport.send.bind(transport);
    transport.send = (to, bytes) => {
      const head = String.fromCharCode(...bytes.subarray(0, 40));
      if (head.includes('"roster"')) sent.roster += bytes.length + packetOverheadBytes;
      if (isCallPacket(bytes)) sent.calls += bytes.length + packetOverheadBytes;
      send(to, bytes);
    };
  }

  const index = hostCount < 64 ? 'auto' : 'dht';
  return runFleet({ hostCount, index, connections: {}, onPeer }, async (fleet) => {
    async function countBytes(work: () => Promise<unknown>) {
      const read = () => {
        fleet.world.connections!.chargeKeepAlive();
        return fleet.world.connections!.sentBytes.reduce((sum, bytes) => sum + bytes, 0);
      };
      Object.assign(sent, { roster: 0, calls: 0 });
      const before = read();
      await work();
      return { ...sent, all: read() - before };
    }

    await pass(idleMs);
    const idle = await countBytes(() => pass(idleMs));
    const rosterChars = fleet.peer.roster.entries.values().reduce((sum, { text }) => sum + text.length, 0);
    const renewals = (copiesMax * rosterChars * hostCount * idleMs) / renewalMs;

    const query = await countBytes(async () => {
      const { coverage } = await fleet.sources.query({ sql: countSql });
      expect(coverage.machines).toEqual({ answered: hostCount, total: hostCount });
    });

    const prompts = await fleet.startLlm();
    await fleet.ask('What is wrong?', faults.some.window);
    const prompt = JSON.stringify(prompts.map((request) => ({ ...request, tools: undefined })).at(-1));
    expect(prompt).toContain(`${0.3 * hostCount} of ${hostCount} machines`);

    const figures = {
      hostCount,
      queryBytes: query.calls,
      bytesDuringQuery: query.all,
      promptChars: prompt.length,
      idleBytesPerSecond: (1_000 * idle.all) / idleMs / hostCount,
      syncShare: idle.roster / (idle.all - idle.roster),
      rosterShare: (idle.roster + renewals) / (idle.all - idle.roster),
    };
    process.stdout.write(`${JSON.stringify(figures)}\n`);
    return figures;
  });
}

test('a thousand machines cost ten times a hundred, and the prompt hardly grows', {
  timeout: 3_600_000,
}, async () => {
  const ten = await measure(10);
  const hundred = await measure(100);
  const thousand = await measure(1_000);

  expect(thousand.queryBytes / hundred.queryBytes).toBeLessThanOrEqual(12);
  expect(thousand.promptChars / ten.promptChars).toBeLessThanOrEqual(2);
  for (const { rosterShare } of [ten, hundred, thousand]) expect(rosterShare).toBeLessThanOrEqual(0.2);
});

test.each([8, 15, 20, 30, 40, 62, 66, 90])('many machines equal one: %i hosts', async (hostCount) => {
  expect(await checkManyEqualOne({ hostCount, seed: hostCount })).toContain(hostCount < 64 ? 'both' : 'dht');
});

test('all five logs of 200 hosts are asked', () =>
  runFleet({ hostCount: 200, sourcesEach: 5, connections: {} }, async (fleet) => {
    expect((await fleet.sources.query({ sql: countSql })).rows).toHaveLength(1_000);
    expect(await fleet.ask('What happened to ord-771204?')).toMatch(
      /card declined[\s\S]*200 of 200 machines answered/,
    );
  }));
